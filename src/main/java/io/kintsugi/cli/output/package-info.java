/// Describe this package.
@NullMarked
package io.kintsugi.cli.output;

import org.jspecify.annotations.NullMarked;
