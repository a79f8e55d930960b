/// Reads shards from files and packs, and writes, quarantines and removes shard files.
@NullMarked
package io.kintsugi.origin.shard;

import org.jspecify.annotations.NullMarked;
