/// Client side of the durable heal queue: claims, leases, retry schedules and outcome reporting.
@NullMarked
package io.kintsugi.heal.queue;

import org.jspecify.annotations.NullMarked;
