/// Stores metric samples in replicated partitions and aggregates them.
@NullMarked
package io.kintsugi.monitoring.analytics;

import org.jspecify.annotations.NullMarked;
