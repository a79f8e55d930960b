/// Segments, their erasure layout and the locations of their shards.
@NullMarked
package io.kintsugi.contract.model.shard;

import org.jspecify.annotations.NullMarked;
