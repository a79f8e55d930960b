/// Limits the bandwidth and memory of heals to protect client latency.
@NullMarked
package io.kintsugi.maintenance.heal.throttle;

import org.jspecify.annotations.NullMarked;
