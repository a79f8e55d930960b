package io.kintsugi.catalog.changelog.format;

/// The numbers of data and parity shards.
public record StoredLayout(int k, int m) {}
