package io.kintsugi.delta;

import io.kintsugi.delta.DeltaPlan.Piece;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.random.RandomGenerator;

/// Selects the chunks to read back when verifying a file assembled from a delta.
public final class ChunkSampler {
  /// Files up to this size are read back completely.
  public static final long WHOLE_BYTES = 1 << 20;

  private static final long LEAST_BYTES = 256 << 10;
  private static final long MOST_BYTES = 4 << 20;

  private static final int SHARE = 100;

  private ChunkSampler() {}

  /// Samples about 1% of the file: the first and last chunk, the chunks on both sides of each piece
  /// boundary, where assembly errors would show, and then random ones.
  ///
  /// @return chunk numbers in ascending order
  public static List<Integer> of(ChunkIndex recipe, List<Piece> pieces, RandomGenerator random) {
    var chosen = new TreeSet<Integer>();
    if (recipe.sizeBytes() <= WHOLE_BYTES) {
      for (int i = 0; i < recipe.count(); i++) {
        chosen.add(i);
      }
      return List.copyOf(chosen);
    }
    long left = Math.clamp(recipe.sizeBytes() / SHARE, LEAST_BYTES, MOST_BYTES);
    left = choose(chosen, recipe, 0, left);
    left = choose(chosen, recipe, recipe.count() - 1, left);
    for (var piece : pieces) {
      left = choose(chosen, recipe, piece.firstChunk(), left);
      left = choose(chosen, recipe, Math.max(0, piece.firstChunk() - 1), left);
    }
    for (int i = 0; i < recipe.count() && left > 0; i++) {
      left = choose(chosen, recipe, random.nextInt(recipe.count()), left);
    }
    return List.copyOf(chosen);
  }

  private static long choose(Set<Integer> chosen, ChunkIndex recipe, int chunk, long leftBytes) {
    int length = recipe.lengthBytes(chunk);
    return length <= leftBytes && chosen.add(chunk) ? leftBytes - length : leftBytes;
  }
}
