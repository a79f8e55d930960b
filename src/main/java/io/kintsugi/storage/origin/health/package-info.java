/// Tracks the health of origins with probes, failure thresholds and circuit breakers.
@NullMarked
package io.kintsugi.storage.origin.health;

import org.jspecify.annotations.NullMarked;
