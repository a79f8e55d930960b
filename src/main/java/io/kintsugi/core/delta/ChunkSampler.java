package io.kintsugi.core.delta;

import io.kintsugi.core.delta.DeltaPlan.Piece;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.random.RandomGenerator;

/// Selects the chunks to read back when verifying a file assembled from a delta.
public final class ChunkSampler {
  /// Files up to this size are read back completely.
  public static final long MAX_FULL_VERIFY_BYTES = 1 << 20;

  private static final long MIN_SAMPLE_BYTES = 256 << 10;
  private static final long MAX_SAMPLE_BYTES = 4 << 20;

  private static final int SAMPLE_DIVISOR = 100;

  private ChunkSampler() {}

  /// Samples about 1% of the file: the first and last chunk, the chunks on both sides of each piece
  /// boundary, where assembly errors would show, and then random ones.
  ///
  /// @return chunk numbers in ascending order
  public static List<Integer> sample(ChunkIndex index, List<Piece> pieces, RandomGenerator random) {
    var chosen = new TreeSet<Integer>();
    if (index.sizeBytes() <= MAX_FULL_VERIFY_BYTES) {
      for (int i = 0; i < index.count(); i++) {
        chosen.add(i);
      }
      return List.copyOf(chosen);
    }
    long budgetBytes =
        Math.clamp(index.sizeBytes() / SAMPLE_DIVISOR, MIN_SAMPLE_BYTES, MAX_SAMPLE_BYTES);
    budgetBytes = addWithinBudget(chosen, index, 0, budgetBytes);
    budgetBytes = addWithinBudget(chosen, index, index.count() - 1, budgetBytes);
    for (var piece : pieces) {
      budgetBytes = addWithinBudget(chosen, index, piece.firstChunk(), budgetBytes);
      budgetBytes =
          addWithinBudget(chosen, index, Math.max(0, piece.firstChunk() - 1), budgetBytes);
    }
    for (int i = 0; i < index.count() && budgetBytes > 0; i++) {
      budgetBytes = addWithinBudget(chosen, index, random.nextInt(index.count()), budgetBytes);
    }
    return List.copyOf(chosen);
  }

  private static long addWithinBudget(
      Set<Integer> chosen, ChunkIndex index, int chunk, long budgetBytes) {
    int length = index.lengthBytes(chunk);
    return length <= budgetBytes && chosen.add(chunk) ? budgetBytes - length : budgetBytes;
  }
}
