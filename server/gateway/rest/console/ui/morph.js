// Updates a part of the document in place, so that focus, selection and scroll positions survive a refresh.

/** @param {Node} node */
const keyOf = (node) => (node instanceof Element ? node.getAttribute("data-key") : null);

/**
 * @param {Element} target
 * @param {Element} source
 */
function copyAttributes(target, source) {
  for (const name of target.getAttributeNames()) {
    // The user opens <details>, and starts actions.
    if (!source.hasAttribute(name) && name !== "open" && name !== "aria-busy") target.removeAttribute(name);
  }
  for (const { name, value } of source.attributes) {
    if (target.getAttribute(name) !== value) target.setAttribute(name, value);
  }
  if (target instanceof HTMLElement && source instanceof HTMLElement) target.onclick = source.onclick;
}

/**
 * @param {Node} target
 * @param {Node} source
 */
function morphNode(target, source) {
  if (target instanceof Element && source instanceof Element) {
    copyAttributes(target, source);
    morph(target, source);
  } else if (target.nodeValue !== source.nodeValue) {
    target.nodeValue = source.nodeValue;
  }
}

/**
 * Make the children of TARGET like those of SOURCE, which is consumed.  An element with a `data-key` is reused only for
 * the same key, so a focused button never comes to act on another row.  Only `onclick` handlers are updated.
 * @param {Element} target
 * @param {Element} source
 */
export function morph(target, source) {
  const wanted = [...source.childNodes];
  const wantedKeys = new Set(wanted.map(keyOf));
  const keyed = new Map();
  const unkeyed = [];
  for (const child of [...target.childNodes]) {
    if (keyOf(child) === null) unkeyed.push(child);
    else if (wantedKeys.has(keyOf(child))) keyed.set(keyOf(child), child);
    else child.remove();
  }
  let next = target.firstChild;
  let position = 0;
  for (const child of wanted) {
    const old = keyOf(child) === null ? unkeyed[position++] : keyed.get(keyOf(child));
    const isReused = old?.nodeName === child.nodeName;
    keyed.delete(keyOf(child));
    if (isReused) morphNode(old, child);
    if (old && old === next) next = old.nextSibling;
    else if (isReused) target.insertBefore(old, next);
    if (isReused) continue;
    old?.remove();
    target.insertBefore(child, next);
  }
  while (next) {
    const extra = next;
    next = next.nextSibling;
    extra.remove();
  }
}
