// The rules for JavaScript. bin/verify --lint installs the modules and puts them on NODE_PATH.
const js = require('@eslint/js');
const globals = require('globals');

// The dashboard loads these with script tags.
const libraries = { htm: 'readonly', preact: 'readonly', preactHooks: 'readonly', SockJS: 'readonly', uPlot: 'readonly' };

module.exports = [
  js.configs.recommended,
  { rules: { 'no-unused-vars': ['error', { ignoreRestSiblings: true }] } },
  { files: ['src/main/**/*.js'], languageOptions: { globals: { ...globals.browser, ...libraries } } },
  { files: ['src/test/**/*.{mjs,cjs}'], languageOptions: { globals: globals.node } },
];
