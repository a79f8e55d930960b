package io.kintsugi.core.changelog;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// An erasure-coded range of a version or part, with the locations of its shards.
///
/// @param offset the position in the version or part; like `sizeBytes`, it counts ciphertext
/// @param shardSha256 the hex digest of each shard's header and blocks, by shard index
/// @param storageClass null for STANDARD
public record StoredSegment(
    int ordinal,
    String writeId,
    long offset,
    long sizeBytes,
    StoredLayout layout,
    int footerBytes,
    String footerSha256,
    List<String> shardSha256,
    long shardBytes,
    List<StoredLocation> locations,
    @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String storageClass) {}
