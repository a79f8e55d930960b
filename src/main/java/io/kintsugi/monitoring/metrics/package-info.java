/// Collects node-wide metrics, retains 24 hours of samples, and serves queries and Prometheus
/// scrapes.
@NullMarked
package io.kintsugi.monitoring.metrics;

import org.jspecify.annotations.NullMarked;
