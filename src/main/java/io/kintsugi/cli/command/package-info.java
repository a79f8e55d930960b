/// The administrative subcommands of `kintsugi`.
@NullMarked
package io.kintsugi.cli.command;

import org.jspecify.annotations.NullMarked;
