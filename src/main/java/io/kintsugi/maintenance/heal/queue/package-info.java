/// Client side of the durable heal queue: claim sizing, backoff resets and outcome reporting.
@NullMarked
package io.kintsugi.maintenance.heal.queue;

import org.jspecify.annotations.NullMarked;
