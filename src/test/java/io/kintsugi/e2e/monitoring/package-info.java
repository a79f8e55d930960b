/// Alerts, metrics, analytics and tracing.
@NullMarked
package io.kintsugi.e2e.monitoring;

import org.jspecify.annotations.NullMarked;
