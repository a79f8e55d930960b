/// Verifies stored shards against the catalog, periodically and on demand, and queues damage for
/// healing.
@NullMarked
package io.kintsugi.maintenance.scan;

import org.jspecify.annotations.NullMarked;
