/// Stored scans, scan coverage and the queries that list the shards a scan should find.
@NullMarked
package io.kintsugi.metadata.catalog.scan;

import org.jspecify.annotations.NullMarked;
