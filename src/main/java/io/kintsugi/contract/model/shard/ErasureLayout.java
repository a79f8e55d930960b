package io.kintsugi.contract.model.shard;

/// The erasure coding parameters of a segment. `k = 1` means replication.
///
/// @param k the number of data shards, 1 to 16
/// @param m the number of parity shards, 0 to 8
public record ErasureLayout(int k, int m) {
  public ErasureLayout {
    if (k < 1 || k > 16 || m < 0 || m > 8) {
      throw new IllegalArgumentException("k must be 1..16 and m 0..8, not " + k + "+" + m);
    }
  }

  public int shards() {
    return k + m;
  }

  @Override
  public String toString() {
    return k + "+" + m;
  }
}
