package io.kintsugi.contract.model.shard;

/// The position of a shard in a pack, a file shared by many small shards. A packed shard consists
/// of header, blocks and footer, without the header padding of a standalone shard file.
///
/// @param pack the path `packs/<session id>-<n>`
/// @param offset the byte offset of the shard header, a multiple of 64
public record PackLocation(String pack, long offset, long sizeBytes) {}
