/// Reads shards from files and packs, and writes, quarantines and removes shard files.
@NullMarked
package io.kintsugi.storage.origin.shard;

import org.jspecify.annotations.NullMarked;
