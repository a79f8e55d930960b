/// The durable heal queue and the shard location updates made by heal workers.
@NullMarked
package io.kintsugi.metadata.catalog.heal;

import org.jspecify.annotations.NullMarked;
