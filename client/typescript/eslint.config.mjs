import js from '@eslint/js';
import { defineConfig } from 'eslint/config';
import typescript from 'typescript-eslint';

export default defineConfig(
  js.configs.recommended,
  typescript.configs.recommendedTypeChecked,
  {
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      eqeqeq: 'error',
      '@typescript-eslint/no-floating-promises': [
        'error',
        { allowForKnownSafeCalls: [{ from: 'package', package: 'node:test', name: 'test' }] },
      ],
    },
  },
  {
    files: ['src/*.ts'], // they use timers.ts instead
    rules: {
      'no-restricted-globals': ['error', 'setTimeout', 'clearTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'],
      'no-restricted-imports': ['error', 'node:timers', 'node:timers/promises'],
      'no-restricted-properties': [
        'error',
        { object: 'Date', property: 'now' },
        { property: 'nextTick', object: 'process' },
      ],
    },
  },
  { files: ['**/*.mjs', '**/*.cjs'], extends: [typescript.configs.disableTypeChecked] },
  { files: ['**/*.cjs'], rules: { '@typescript-eslint/no-require-imports': 'off' } },
);
