package io.kintsugi.e2e.access;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.NodeLogs;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests on real nodes that only a grant widens access, and that no revoked credential returns.
///
/// Each seed runs every [AccessOperation] once, in a random [AccessWorld] of its own, and compares
/// the [AccessMatrix] before and after it. The [#LONG_OPERATIONS] run only if they are named, or
/// with `-Dkintsugi.long=true`. Needs `slapd`, and `minio` and MinIO's `mc` on the PATH.
@ExtendWith(NodeLogs.class)
class AccessInvariantIT {
  private static final long FIRST_SEED = Long.getLong("kintsugi.access.seed", 1);
  private static final int ROUNDS = Integer.getInteger("kintsugi.rounds", 1);
  private static final String OPERATIONS = System.getProperty("kintsugi.access.operations", "");
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final int SHOWN_VIOLATIONS = 8;

  /// Those that need a second site, and those that resemble an operation that always runs.
  private static final Set<AccessOperation> LONG_OPERATIONS =
      EnumSet.of(
          AccessOperation.REPLICATE,
          AccessOperation.CHANGE_USER_ON_PRIMARY,
          AccessOperation.REUSE_BUCKET_NAME_ON_PRIMARY,
          AccessOperation.SWITCH_SITES,
          AccessOperation.REUSE_BUCKET_NAME_WHILE_REPLICA_IS_AWAY,
          AccessOperation.RESTORE_FROM_REPLICA,
          AccessOperation.REJOIN,
          AccessOperation.REPLICATE_RENAMES,
          AccessOperation.COPY_ONTO_ITSELF,
          AccessOperation.COPY_TO_ANOTHER_KEY,
          AccessOperation.COPY_IN_PARTS,
          AccessOperation.REBUILD_AFTER_RENAMES,
          AccessOperation.MOVE_OBJECTS,
          AccessOperation.RESTORE_BUCKET_UNDER_ANOTHER_NAME,
          AccessOperation.RESTORE_BUCKET,
          AccessOperation.BLOCK_PUBLIC_ACCESS,
          AccessOperation.TIGHTEN_SETTINGS,
          AccessOperation.CHANGE_DIRECTORY,
          AccessOperation.REUSE_GROUP_AND_POLICY_NAMES,
          AccessOperation.RELOAD);

  /// More would overload a small machine, and time out the tests that run beside this one.
  private static final int PARALLEL_OPERATIONS = 2;

  private final List<String> failures = new CopyOnWriteArrayList<>();

  static LongStream seeds() {
    return LongStream.range(FIRST_SEED, FIRST_SEED + ROUNDS);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void accessWidensOnlyThroughAGrant(long seed, @TempDir Path directory) throws Exception {
    int onNode = runAll(seed, directory.resolve("node"), false);
    int onSites = runAll(seed, directory.resolve("sites"), true);
    assertThat(onNode + onSites).isEqualTo(selectedOperations().size());
    assertThat(failures).withFailMessage(() -> String.join("\n", failures)).isEmpty();
  }

  /// Returns the number of operations that have run.
  private int runAll(long seed, Path directory, boolean withReplica) throws Exception {
    var operations =
        selectedOperations().stream().filter(op -> op.needs.replica == withReplica).toList();
    if (operations.isEmpty()) {
      return 0;
    }
    try (var sites = AccessSites.start(directory, withReplica)) {
      try (var threads = Executors.newFixedThreadPool(PARALLEL_OPERATIONS)) {
        operations.stream()
            .filter(operation -> operation.needs.shared)
            .forEach(operation -> threads.execute(() -> run(sites, seed, operation)));
        if (!withReplica) {
          assertGrantIsNoticed(new AccessTrial(sites, seed, "control"));
        }
      }
      operations.stream()
          .filter(operation -> !operation.needs.shared)
          .forEach(operation -> run(sites, seed, operation));
    }
    return operations.size();
  }

  private static List<AccessOperation> selectedOperations() {
    return OPERATIONS.isEmpty()
        ? Arrays.stream(AccessOperation.values())
            .filter(operation -> LONG || !LONG_OPERATIONS.contains(operation))
            .toList()
        : Arrays.stream(OPERATIONS.split(",", -1)).map(AccessOperation::valueOf).toList();
  }

  private void run(AccessSites sites, long seed, AccessOperation operation) {
    long startNanos = System.nanoTime();
    var problems = new ArrayList<String>();
    try {
      var trial = new AccessTrial(sites, seed, operation.name());
      operation.steps.run(trial);
      problems.addAll(trial.violations());
    } catch (Exception | AssertionError e) {
      e.printStackTrace(System.out);
      problems.add("It did not run to its end: " + e);
    }
    var elapsed = Duration.ofNanos(System.nanoTime() - startNanos);
    System.out.printf(
        "Seed %d: %s took %d ms, problems=%d%n",
        seed, operation, elapsed.toMillis(), problems.size());
    if (!problems.isEmpty()) {
      var failure =
          "%1$s has %3$d problems. Repeat with -Dkintsugi.access.seed=%2$d -Dkintsugi.access.operations=%1$s\n  %4$s"
              .formatted(
                  operation,
                  seed,
                  problems.size(),
                  problems.stream().limit(SHOWN_VIOLATIONS).collect(joining("\n  ")));
      System.out.println(failure);
      failures.add(failure);
    }
  }

  /// Shows that the comparison is able to fail, for each right and for a credential.
  private static void assertGrantIsNoticed(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    trial.recordAccess(server);
    var attach = JsonObject.of("add_policies", JsonArray.of("readwrite"));
    server.rest("PATCH", "users/" + world.stranger().user(), attach);
    var key = world.name("early-disabled-key");
    server.rest("PATCH", "keys/" + key, JsonObject.of("disabled", false));
    trial.checkAccess(server);
    for (var right : AccessMatrix.Right.values()) {
      var gain = "%s has gained %s of".formatted(world.stranger().name(), right);
      assertThat(trial.violations()).anyMatch(violation -> violation.startsWith(gain));
    }
    assertThat(trial.violations()).anyMatch(violation -> violation.startsWith(key + " is revoked"));
  }
}
