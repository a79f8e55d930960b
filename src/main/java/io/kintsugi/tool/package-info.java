/// The command line, and the programs that work without a running node.
@NullMarked
package io.kintsugi.tool;

import org.jspecify.annotations.NullMarked;
