package io.kintsugi.contract.model;

import java.util.List;

/// The unit of coding, placement, scan and heal: an object version is an ordered list of these.
///
/// @param ordinal place in the version, from 0
/// @param writeId 32 hex digits, fresh for every write
/// @param offset of its first byte in the object (in the part, for parts)
/// @param layout the geometry it was written with, which may be less than its bucket's
/// @param footerSha256 hex, of the footer that all its shards share
/// @param shardSha256 hex, of each shard's header and blocks, by index
/// @param shardBytes size of each shard's file
public record Segment(
    int ordinal,
    String writeId,
    long offset,
    long sizeBytes,
    ErasureLayout layout,
    int footerBytes,
    String footerSha256,
    List<String> shardSha256,
    long shardBytes,
    List<ShardLocation> locations) {
  public Segment {
    shardSha256 = List.copyOf(shardSha256);
    locations = List.copyOf(locations);
  }

  /// The same, but its shards lie elsewhere.
  public Segment withLocations(List<ShardLocation> elsewhere) {
    return new Segment(
        ordinal,
        writeId,
        offset,
        sizeBytes,
        layout,
        footerBytes,
        footerSha256,
        shardSha256,
        shardBytes,
        elsewhere);
  }
}
