/// Commands that report health, durability, capacity and running tasks.
@NullMarked
package io.kintsugi.tool.cli.command.status;

import org.jspecify.annotations.NullMarked;
