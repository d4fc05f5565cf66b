/** xxHash's XXH3 as a WebAssembly module, in Base64. build.mjs writes this module. */
export const XXH3_MODULE: string;
