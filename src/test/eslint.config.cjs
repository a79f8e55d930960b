// The rules for JavaScript. bin/verify --lint installs the modules and puts them on NODE_PATH.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  { files: ['src/main/**/*.js'], languageOptions: { globals: globals.browser } },
  { files: ['src/test/**/*.{mjs,cjs}'], languageOptions: { globals: globals.node } },
];
