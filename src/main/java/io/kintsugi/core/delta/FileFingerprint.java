package io.kintsugi.core.delta;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// File metadata used to detect changes without reading the content. A [ChunkIndex] is valid as
/// long as the file's fingerprint is unchanged.
///
/// @param tag an opaque version tag, or null if the backend provides none
public record FileFingerprint(long sizeBytes, Instant modified, @Nullable String tag) {}
