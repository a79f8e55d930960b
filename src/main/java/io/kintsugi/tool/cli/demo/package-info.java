/// The `kintsugi demo` command, which damages a temporary node's storage and verifies that it
/// heals.
@NullMarked
package io.kintsugi.tool.cli.demo;

import org.jspecify.annotations.NullMarked;
