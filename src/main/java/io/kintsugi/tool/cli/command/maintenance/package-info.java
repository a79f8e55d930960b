/// Commands for scans, heals, garbage collection and expiry.
@NullMarked
package io.kintsugi.tool.cli.command.maintenance;

import org.jspecify.annotations.NullMarked;
