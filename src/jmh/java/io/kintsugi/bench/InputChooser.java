package io.kintsugi.bench;

import static io.kintsugi.bench.RowInputs.MIB;

import java.util.SplittableRandom;
import org.jspecify.annotations.NullMarked;

/// Varies the usual inputs by a seed, so that nothing can be tuned to one input.
///
/// A count and a size each become a quarter to ten times the usual, and their product at most ten
/// times. The extremes are rare, which keeps a run to about twice its usual length. The choice
/// depends only on the seed and a name, so a row gets the same inputs when it is run alone.
///
/// @param seed 0 for the usual inputs
/// @param scale a further factor for counts, and for sizes from 1 MiB
@NullMarked
record InputChooser(long seed, double scale) {
  private static final double MAX_FACTOR = 10;
  private static final double MAX_DIVISOR = 4;

  RowInputs choose(String name, RowInputs usual) {
    var random = new SplittableRandom(new SplittableRandom(seed).nextLong() ^ name.hashCode());
    double sizeFactor = usual.sizeBytes() == 0 ? 1 : factor(random);
    double countFactor = Math.min(factor(random), MAX_FACTOR / sizeFactor) * scale;
    var shapes = KeyShape.values();
    return new RowInputs(
        usual.count() == 1 ? 1 : (int) Math.ceil(usual.count() * countFactor),
        (long) Math.ceil(usual.sizeBytes() * sizeFactor * (usual.sizeBytes() < MIB ? 1 : scale)),
        seed == 0 ? usual.shape() : shapes[random.nextInt(shapes.length)]);
  }

  private double factor(SplittableRandom random) {
    double exponent = seed == 0 ? 0 : Math.pow(random.nextDouble(-1, 1), 3);
    return Math.pow(exponent < 0 ? MAX_DIVISOR : MAX_FACTOR, exponent);
  }
}
