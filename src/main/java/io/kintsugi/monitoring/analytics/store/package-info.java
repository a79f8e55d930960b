/// A worker's DuckDB database: partition tables, roll-ups, snapshots and queries.
@NullMarked
package io.kintsugi.monitoring.analytics.store;

import org.jspecify.annotations.NullMarked;
