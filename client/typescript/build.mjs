// Completes the output of tsc in dist: it adds the checksum's WebAssembly module, and bundles each entry point.
// Loading the modules one by one would take most of a program's start.

import fs from 'node:fs';
import { buildSync } from 'esbuild';

const read = (name) => fs.readFileSync(`node_modules/${name}`, 'utf8');

const xxh3 = /name:"xxhash3",data:("[^"]+")/.exec(read('hash-wasm/dist/xxhash3.umd.min.js'));
if (!xxh3) throw new Error('this version of hash-wasm has no WebAssembly module in dist/xxhash3.umd.min.js');
fs.writeFileSync('dist/xxh3-module.js', `exports.XXH3_MODULE = ${xxh3[1]};\n`);

const licences = ['@msgpack/msgpack', 'sorted-btree', 'hash-wasm'].map(
  (name) => `/*! This file includes code of ${name}:\n\n${read(`${name}/LICENSE`)}*/`,
);
licences.push(/^\/\*.*?\*\//s.exec(read('hash-wasm/src/xxhash3.c'))[0].replace('/*', '/*!'));

const options = { bundle: true, platform: 'node', outdir: 'dist/bundle', external: ['undici', './index'] };
buildSync({ ...options, entryPoints: ['dist/index.js'], banner: { js: licences.join('\n') } });
buildSync({ ...options, entryPoints: ['dist/testing.js'] });
