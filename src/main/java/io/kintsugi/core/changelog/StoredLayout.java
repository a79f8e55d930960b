package io.kintsugi.core.changelog;

/// The numbers of data and parity shards.
public record StoredLayout(int k, int m) {}
