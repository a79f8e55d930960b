/// Describe this package.
@NullMarked
package io.kintsugi.cli.command;

import org.jspecify.annotations.NullMarked;
