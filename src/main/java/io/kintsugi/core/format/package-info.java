/// The storage format on origins: stripe layout, shards, manifests, journal records, file names,
/// markers and keys. The specification is `docs/reference/storage-format.md`.
///
/// This package performs no I/O. Its types are immutable except for digests, checkers and the JSON
/// codec.
@NullMarked
package io.kintsugi.core.format;

import org.jspecify.annotations.NullMarked;
