package io.kintsugi.e2e.cluster;

import io.kintsugi.e2e.cluster.ClusterModel.Fault;
import io.kintsugi.e2e.support.ClusterClients;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningCluster;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Applies faults in random order to a cluster of real processes under concurrent clients, and
/// checks that the history of each key is linearizable (F3).
///
/// A seed fixes the order of the faults and each client's choices, but not their timing.
@Tag("long")
@ExtendWith(NodeLogs.class)
class ClusterModelIT {
  private static final long FIRST_SEED = Long.getLong("kintsugi.model.first", 1);
  private static final int SEEDS = Integer.getInteger("kintsugi.model.seeds", 1);

  /// Set by `bin/torture cluster`, which provides a private network namespace.
  private static final boolean PARTITIONS = Boolean.getBoolean("kintsugi.partitions");

  static LongStream seeds() {
    return LongStream.range(FIRST_SEED, FIRST_SEED + SEEDS);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void everyKeyIsLinearizable(
      long seed, @TempDir Path root, @TempDir Path primaryData, @TempDir Path standbyData)
      throws Exception {
    // The first values of Random are nearly equal for consecutive seeds.
    var random = new Random(new SplittableRandom(seed).nextLong());
    try (var database = new ReplicatedPostgres(primaryData, standbyData);
        var cluster = new RunningCluster(root, database.address())) {
      cluster.start(ClusterModel.DISKS, "n1", "n2", "n3").awaitOriginsUp(3 * ClusterModel.DISKS);
      try (var clients = ClusterClients.start("data", cluster.nodesExcept(), seed)) {
        var model = new ClusterModel(root, cluster, database, clients, random);
        try {
          for (var fault : plan(seed, random)) {
            model.apply(fault);
          }
          model.verify();
          System.out.printf("Seed %d passed:%n%s%n", seed, model.steps());
        } catch (Exception | AssertionError failure) {
          throw new AssertionError(
              "Repeat with 'bin/torture cluster 1 %d'. Steps:%n%s%n%s"
                  .formatted(seed, model.steps(), failure),
              failure);
        }
      }
    }
  }

  /// There is one standby, so odd and even seeds use different kinds of failover.
  private static List<Fault> plan(long seed, Random random) {
    var faults = new ArrayList<>(List.of(Fault.values()));
    faults.remove(seed % 2 == 0 ? Fault.KILL_AND_FAILOVER : Fault.SILENT_FAILOVER);
    Collections.shuffle(faults, random);
    if (!PARTITIONS) {
      faults.remove(Fault.PARTITION);
    }
    return faults;
  }
}
