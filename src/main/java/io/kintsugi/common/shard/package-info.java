/// Write sessions and shard headers, for every feature that creates or verifies shards.
@NullMarked
package io.kintsugi.common.shard;

import org.jspecify.annotations.NullMarked;
