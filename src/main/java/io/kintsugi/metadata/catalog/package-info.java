/// The authoritative metadata store, backed by PostgreSQL: buckets, objects, shard locations,
/// uploads, the heal queue, scans, origins and policies. Changes that must survive the loss of the
/// database are appended to a change log in the same transaction.
@NullMarked
package io.kintsugi.metadata.catalog;

import org.jspecify.annotations.NullMarked;
