package io.kintsugi.e2e.fault;

import io.kintsugi.e2e.fault.OperationsModel.Operation;
import io.kintsugi.e2e.support.NodeLogs;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Applies random sequences of operator actions, faults and client writes to a real node with
/// default intervals, and compares the node with an [OperationsModel] after every step.
///
/// A seed fixes the sequence, but not the timing of the node's background work.
@ExtendWith(NodeLogs.class)
@Tag("long")
class OperationsModelIT {
  /// The default is a sequence of minimal length that rebuilds from an outdated configuration.
  private static final long FIRST_SEED = Long.getLong("kintsugi.model.first", 10);

  private static final int SEEDS = Integer.getInteger("kintsugi.model.seeds", 1);
  private static final int MAX_EXTRA_OPERATIONS = 8;

  /// The names of the operations to apply, separated by commas, instead of those of the seed.
  private static final String OPERATIONS = System.getProperty("kintsugi.model.operations", "");

  static LongStream seeds() {
    return LongStream.range(FIRST_SEED, FIRST_SEED + SEEDS);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void nodeMatchesModelAfterEveryOperation(long seed, @TempDir Path directory) throws Exception {
    // The first values of Random are nearly equal for consecutive seeds.
    var random = new Random(new SplittableRandom(seed).nextLong());
    var operations =
        !OPERATIONS.isEmpty()
            ? Stream.of(OPERATIONS.split(",")).map(Operation::valueOf).toList()
            : plan(random, Math.floorMod(seed - 1, MAX_EXTRA_OPERATIONS + 1));
    try (var model = new OperationsModel(directory, random, seed)) {
      try {
        model.populate();
        for (var operation : operations) {
          model.apply(operation);
          model.changeRetainedData();
          model.writeObjects();
          model.assertMatchesNode();
        }
        model.assertConverges();
        model.assertPurgeFreesSpace();
        model.assertExtractAgrees();
        System.out.printf("Seed %d passed:%n%s%n", seed, model.history());
      } catch (Exception | AssertionError failure) {
        throw new AssertionError(
            "Repeat with 'bin/torture model 1 %d'. Steps:%n%s%n%s"
                .formatted(seed, model.history(), failure),
            failure);
      }
    }
  }

  /// Includes every operation at least once. The data directory is lost last, so that the effects
  /// of all other operations must be recoverable.
  private static List<Operation> plan(Random random, int extraOperations) {
    var all = List.of(Operation.values());
    var operations = new ArrayList<>(all);
    operations.remove(Operation.LOSE_DATA_DIRECTORY);
    random.ints(extraOperations, 0, all.size()).mapToObj(all::get).forEach(operations::add);
    Collections.shuffle(operations, random);
    operations.add(Operation.LOSE_DATA_DIRECTORY);
    return operations;
  }
}
