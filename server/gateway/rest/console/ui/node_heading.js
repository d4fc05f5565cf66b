// The heading of the pages about one node: its path, and links to the other views of it.
import { joinPath, pageUrl, splitPath } from "../core/paths.js";
import { may } from "../core/rights.js";
import { heading, link, make, text } from "./dom.js";

/** @param {import("../core/paths.js").Route} route */
export function nodeHeading({ page, path }) {
  const parts = splitPath(path);
  const tab = (/** @type {string} */ name, /** @type {string} */ title) =>
    make("a", { href: pageUrl(name, path), "aria-current": name === page && "page" }, title);
  return [
    heading(
      link("#/nodes/", "Nodes"),
      parts.map((part, i) => [
        " / ",
        i === parts.length - 1 ? text(part) : link(pageUrl("nodes", joinPath(...parts.slice(0, i + 1))), text(part)),
      ]),
    ),
    make(
      "div",
      { class: "tabs" },
      tab("nodes", "Contents"),
      may("read", path) && tab("history", "History"),
      may("watch", path) && tab("changes", "Live changes"),
    ),
  ];
}
