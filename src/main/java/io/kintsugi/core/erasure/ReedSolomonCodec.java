package io.kintsugi.core.erasure;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/// Reed-Solomon codec over GF(2^8)/0x11d for k data cells and m parity cells. Any k cells suffice
/// to reconstruct the others. Thread-safe.
///
/// A cell is the range `[offset, offset + cellBytes)` of an array. No alignment is required, and
/// bytes outside the range are not accessed. The arrays passed to one call must be distinct.
public final class ReedSolomonCodec {
  public static final int MAX_K = 16;
  public static final int MAX_M = 8;

  /// The cache is cleared at this size. A node sees few erasure patterns, and recomputing a decoder
  /// costs less than coding one cell.
  private static final int MAX_CACHED_DECODERS = 512;

  private static final int TILE_BYTES = 4096;

  private static final ConcurrentHashMap<Integer, ReedSolomonCodec> CODECS =
      new ConcurrentHashMap<>();

  private final int k;
  private final int m;
  private final byte[][] parity;
  private final MatrixMultiplier encoder;
  private final ConcurrentHashMap<ErasurePattern, MatrixMultiplier> decoders =
      new ConcurrentHashMap<>();

  /// The source and missing shard indexes as bit sets.
  private record ErasurePattern(int sources, int missing) {}

  private ReedSolomonCodec(int k, int m) {
    this.k = k;
    this.m = m;
    this.parity = CodingMatrix.parity(k, m);
    this.encoder = MatrixMultiplier.of(parity);
  }

  /// Returns the shared codec for 1 <= k <= 16 and 0 <= m <= 8.
  public static ReedSolomonCodec of(int k, int m) {
    if (k < 1 || k > MAX_K || m < 0 || m > MAX_M) {
      throw new IllegalArgumentException("Unsupported geometry: k=" + k + " m=" + m);
    }
    return CODECS.computeIfAbsent(k * (MAX_M + 1) + m, _ -> new ReedSolomonCodec(k, m));
  }

  public int k() {
    return k;
  }

  public int m() {
    return m;
  }

  /// Computes the parity cells. `shards` holds the k data arrays followed by the m parity arrays,
  /// whose cells are overwritten.
  public void encode(byte[][] shards, int offset, int cellBytes) {
    requireShards(shards, cellBytes);
    for (byte[] shard : shards) {
      Objects.checkFromIndexSize(offset, cellBytes, shard.length);
    }
    byte[][] targets = Arrays.copyOfRange(shards, k, k + m);
    encoder.apply(KernelSelector.current(), shards, targets, offset, offset + cellBytes);
  }

  /// Reconstructs the `missing` data or parity cells from exactly k `sources`. Arrays of other
  /// shards are not accessed and may be empty.
  ///
  /// @throws IllegalArgumentException if the index lists are not ascending and disjoint, or more
  ///   than m shards are missing
  public void rebuild(byte[][] shards, int[] sources, int[] missing, int offset, int cellBytes) {
    requireShards(shards, cellBytes);
    var pattern = erasurePattern(sources, missing);
    byte[][] inputs = pick(shards, sources, offset, cellBytes);
    byte[][] outputs = pick(shards, missing, offset, cellBytes);
    decoderFor(pattern, sources, missing)
        .apply(KernelSelector.current(), inputs, outputs, offset, offset + cellBytes);
  }

  /// Like the other `rebuild`, for cells that may be off the heap. A cell is the first `cellBytes`
  /// of a buffer, and `inputs` and `outputs` are in the order of `sources` and `missing`.
  ///
  /// The kernels work on arrays, so the cells pass through tiles that stay in the processor's
  /// cache.
  public void rebuild(
      int[] sources, ByteBuffer[] inputs, int[] missing, ByteBuffer[] outputs, int cellBytes) {
    var decoder = decoderFor(erasurePattern(sources, missing), sources, missing);
    var kernel = KernelSelector.current();
    int tileBytes = Math.min(cellBytes, TILE_BYTES);
    var inputTiles = new byte[k][tileBytes];
    var outputTiles = new byte[missing.length][tileBytes];
    for (int offset = 0; offset < cellBytes; offset += tileBytes) {
      int lengthBytes = Math.min(tileBytes, cellBytes - offset);
      for (int i = 0; i < k; i++) {
        inputs[i].get(offset, inputTiles[i], 0, lengthBytes);
      }
      decoder.apply(kernel, inputTiles, outputTiles, 0, lengthBytes);
      for (int i = 0; i < missing.length; i++) {
        outputs[i].put(offset, outputTiles[i], 0, lengthBytes);
      }
    }
  }

  private MatrixMultiplier decoderFor(ErasurePattern pattern, int[] sources, int[] missing) {
    var cached = decoders.get(pattern);
    if (cached != null) {
      return cached;
    }
    if (decoders.size() >= MAX_CACHED_DECODERS) {
      decoders.clear();
    }
    var decoder = MatrixMultiplier.of(CodingMatrix.reconstruction(k, parity, sources, missing));
    decoders.put(pattern, decoder);
    return decoder;
  }

  private void requireShards(byte[][] shards, int cellBytes) {
    if (shards.length != k + m) {
      throw new IllegalArgumentException(
          "Got %d shards for a %d+%d code".formatted(shards.length, k, m));
    }
    if (cellBytes < 1) {
      throw new IllegalArgumentException("Cell size must be positive: " + cellBytes);
    }
  }

  private ErasurePattern erasurePattern(int[] sources, int[] missing) {
    if (sources.length != k) {
      throw new IllegalArgumentException(
          "Got %d sources, expected %d".formatted(sources.length, k));
    }
    if (missing.length > m) {
      throw new IllegalArgumentException(
          "%d shards missing, but at most %d can be reconstructed".formatted(missing.length, m));
    }
    var pattern = new ErasurePattern(toBitSet(sources), toBitSet(missing));
    if ((pattern.sources() & pattern.missing()) != 0) {
      throw new IllegalArgumentException("A missing shard cannot also be a source");
    }
    return pattern;
  }

  private int toBitSet(int[] shards) {
    int bits = 0;
    int previous = -1;
    for (int shard : shards) {
      if (shard <= previous || shard >= k + m) {
        throw new IllegalArgumentException(
            "Shard indexes %s must be ascending and below %d"
                .formatted(Arrays.toString(shards), k + m));
      }
      bits |= 1 << shard;
      previous = shard;
    }
    return bits;
  }

  private static byte[][] pick(byte[][] shards, int[] indexes, int offset, int cellBytes) {
    var picked = new byte[indexes.length][];
    for (int i = 0; i < indexes.length; i++) {
      picked[i] = shards[indexes[i]];
      Objects.checkFromIndexSize(offset, cellBytes, picked[i].length);
    }
    return picked;
  }
}
