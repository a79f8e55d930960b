/// Commands for scans, heals, garbage collection and retention.
@NullMarked
package io.kintsugi.tool.cli.command.maintenance;

import org.jspecify.annotations.NullMarked;
