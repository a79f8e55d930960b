/// Origins, the storage backends of a node: registration, health, placement, I/O and verification.
/// A shard origin stores shards; a file origin exposes existing user files.
@NullMarked
package io.kintsugi.storage.origin;

import org.jspecify.annotations.NullMarked;
