// Indents JSON text.  It works on tokens, because parsing would round large numbers and drop repeated keys.

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
const DEPTH_MAX = 32; // deeper levels get no more indentation, which bounds the size of the result

/**
 * Is TEXT a JSON object or array?
 * @param {string} text
 */
export function isJson(text) {
  try {
    return /^\s*[{[]/.test(text) && Boolean(JSON.parse(text));
  } catch {
    return false;
  }
}

/**
 * Return the tokens of valid JSON, with the white space that indents them.
 * @param {string} text
 */
export function indentedTokens(text) {
  const tokens = text.match(TOKEN) ?? [];
  const result = [];
  let depth = 0;
  for (const [i, token] of tokens.entries()) {
    const previous = tokens[i - 1];
    const isFirst = previous === "{" || previous === "[";
    const isEnd = token === "}" || token === "]";
    depth += Number(isFirst) - Number(isEnd);
    if (isFirst !== isEnd || previous === ",") result.push("\n" + "  ".repeat(Math.min(depth, DEPTH_MAX)));
    else if (previous === ":") result.push(" ");
    result.push(token);
  }
  return result;
}

/**
 * Indent TEXT if it is JSON.
 * @param {string} text
 */
export const indentJson = (text) => (isJson(text) ? indentedTokens(text).join("") : text);
