/// Chooses the origins for new and healed shards, and manages the pool configuration.
@NullMarked
package io.kintsugi.origin.placement;

import org.jspecify.annotations.NullMarked;
