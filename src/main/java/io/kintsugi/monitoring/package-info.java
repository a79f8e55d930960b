/// Metrics, alerts and metrics analytics. A failure here never stops object I/O.
@NullMarked
package io.kintsugi.monitoring;

import org.jspecify.annotations.NullMarked;
