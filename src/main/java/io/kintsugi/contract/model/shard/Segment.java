package io.kintsugi.contract.model.shard;

import java.util.List;

/// A contiguous range of an object version, and the unit of erasure coding, placement, scanning and
/// healing.
///
/// @param ordinal the position in the version, from 0
/// @param writeId 32 hex digits, unique to each write
/// @param offset the byte offset in the object, or in the part for an uploaded part
/// @param sizeBytes the stored size; like `offset`, it counts ciphertext in an encrypted object
/// @param layout the layout as written, which may be narrower than the bucket's
/// @param footerSha256 the hex digest of the footer, which is identical in all shards
/// @param shardSha256 the hex digest of each shard's header and blocks, by shard index
/// @param shardBytes the size of each shard file
/// @param storageClass the class in which it was written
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
    List<ShardLocation> locations,
    String storageClass) {
  public Segment {
    shardSha256 = List.copyOf(shardSha256);
    locations = List.copyOf(locations);
  }

  /// Describes a segment in the class STANDARD.
  public Segment(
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
    this(
        ordinal,
        writeId,
        offset,
        sizeBytes,
        layout,
        footerBytes,
        footerSha256,
        shardSha256,
        shardBytes,
        locations,
        StorageClass.STANDARD);
  }

  public Segment withStorageClass(String newClass) {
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
        locations,
        newClass);
  }

  public Segment withLocations(List<ShardLocation> newLocations) {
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
        newLocations,
        storageClass);
  }
}
