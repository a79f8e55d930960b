/// Reads, judges and creates the marker that identifies a shard origin.
@NullMarked
package io.kintsugi.origin.marker;

import org.jspecify.annotations.NullMarked;
