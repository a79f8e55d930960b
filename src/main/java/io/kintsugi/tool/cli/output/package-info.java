/// Terminal output for CLI commands: tables, progress bars and unit formatting.
@NullMarked
package io.kintsugi.tool.cli.output;

import org.jspecify.annotations.NullMarked;
