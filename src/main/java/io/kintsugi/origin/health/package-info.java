/// Tracks the health of origins with probes, failure thresholds, circuit breakers and operator
/// overrides.
@NullMarked
package io.kintsugi.origin.health;

import org.jspecify.annotations.NullMarked;
