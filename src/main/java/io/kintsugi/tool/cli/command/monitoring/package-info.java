/// Commands for metrics, alerts and notifications.
@NullMarked
package io.kintsugi.tool.cli.command.monitoring;

import org.jspecify.annotations.NullMarked;
