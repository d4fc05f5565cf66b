// Decides which values a textarea can edit without changing other bytes.  It turns every line ending into LF.

const CONTROL = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f]/;

/**
 * Return null unless BYTES is UTF-8.
 * @param {ArrayBuffer} bytes
 */
export function decodeText(bytes) {
  try {
    return new TextDecoder("utf-8", { ignoreBOM: true, fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

/**
 * Return TEXT as a textarea holds it.
 * @param {string} text
 */
export const toEditor = (text) => text.replace(/\r\n?/g, "\n");

/**
 * Return the content of a textarea with the line endings of ORIGINAL.
 * @param {string} edited
 * @param {string} original
 */
export const fromEditor = (edited, original) => (original.includes("\r\n") ? edited.replaceAll("\n", "\r\n") : edited);

/**
 * Return why TEXT cannot be edited, or "".
 * @param {?string} text
 */
export function whyNotEditable(text) {
  if (text === null) return "it is not UTF-8 text";
  if (CONTROL.test(text)) return "it contains control characters";
  return fromEditor(toEditor(text), text) === text ? "" : "its line endings are not all LF or all CRLF";
}
