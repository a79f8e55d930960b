/// Chooses the origins for new and healed shards, and manages the pool configuration.
@NullMarked
package io.kintsugi.storage.origin.placement;

import org.jspecify.annotations.NullMarked;
