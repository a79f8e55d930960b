/// Stores small shards as records in append-only pack files, so that many writes share one fsync.
@NullMarked
package io.kintsugi.storage.origin.pack;

import org.jspecify.annotations.NullMarked;
