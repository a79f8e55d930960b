/// Reads metrics of the host: its CPU, memory and disk, SCST, tape hardware and mhVTL.
@NullMarked
package io.kintsugi.monitoring.metrics.collector;

import org.jspecify.annotations.NullMarked;
