/// What all commands share, and the commands about the command line itself.
@NullMarked
package io.kintsugi.tool.cli.command;

import org.jspecify.annotations.NullMarked;
