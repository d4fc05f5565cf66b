// Lets the package run in a bundle of the format ESM. Every entry point imports this file first.
//
// This package and undici are CommonJS. In such a bundle, esbuild leaves their imports of Node's own modules to a
// global `require`, and fails with "Dynamic require" if there is none. Nothing changes in any other environment.

function requireBuiltin(name: string): object {
  const found = process.getBuiltinModule(name);
  if (!found) throw Object.assign(new Error(`Node has no module "${name}"`), { code: 'ERR_UNKNOWN_BUILTIN_MODULE' });
  return found;
}

try {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- it tests whether that works
  require('node:os');
} catch {
  Object.defineProperty(globalThis, 'require', { value: requireBuiltin, writable: true, configurable: true });
}
