/// Terminal output for CLI commands: tables, progress bars and unit formatting.
@NullMarked
package io.kintsugi.cli.output;

import org.jspecify.annotations.NullMarked;
