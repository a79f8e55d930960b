/// Errors, JSON parsing and private files of the command line.
@NullMarked
package io.kintsugi.tool.cli.support;

import org.jspecify.annotations.NullMarked;
