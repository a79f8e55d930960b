/// Scans, heals, compaction and garbage collection.
@NullMarked
package io.kintsugi.e2e.maintenance;

import org.jspecify.annotations.NullMarked;
