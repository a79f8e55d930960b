/// Reads, judges and creates the marker that identifies a shard origin.
@NullMarked
package io.kintsugi.storage.origin.marker;

import org.jspecify.annotations.NullMarked;
