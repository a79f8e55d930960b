/// Stores metric samples in replicated partitions and aggregates them.
@NullMarked
package io.kintsugi.analytics;

import org.jspecify.annotations.NullMarked;
