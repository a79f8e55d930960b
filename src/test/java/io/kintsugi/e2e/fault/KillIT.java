package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;

/// Kills a node during PUTs and restarts it. Acknowledged objects must be intact, unacknowledged
/// ones complete or absent, and a deep scan must be clean.
@ExtendWith(NodeLogs.class)
class KillIT {
  private static final int ROUNDS = Integer.getInteger("kintsugi.rounds", 1);
  private static final long NANOS_PER_MILLI = 1_000_000;
  private static final int WRITERS = 16;
  private static final int ACKNOWLEDGED_BEFORE_KILL = 60;
  private static final int[] SIZES = {0, 100, 4_096, 60_000, 131_073, 400_000, 1_700_000};

  @TempDir private static Path data;
  private static RunningNode node;

  private interface KillAction {
    void run(RunningNode node) throws Exception;
  }

  /// Attempted writes by key. An object's content is derived from its key.
  private record WriteLog(String bucket, Map<String, Boolean> acknowledged) {
    long acknowledgedCount() {
      return acknowledged.values().stream().filter(Boolean::booleanValue).count();
    }
  }

  @Test
  @Tag("long")
  void acknowledgedWritesSurviveJvmKill() throws Exception {
    runRounds("jvm", RunningNode::killJvm);
  }

  @Test
  @Tag("smoke")
  void acknowledgedWritesSurviveJvmAndPostgresKill() throws Exception {
    runRounds("jvm-and-postgres", RunningNode::killJvmAndPostgres);
  }

  @BeforeAll
  static void startNode() {
    node = RunningNode.start(data);
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  private static void runRounds(String bucket, KillAction kill) throws Exception {
    var written = new WriteLog(bucket, new ConcurrentHashMap<>());
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(bucket);
    }
    for (int round = 0; round < ROUNDS; round++) {
      long startNanos = System.nanoTime();
      killDuringWrites(kill, written, round);
      long killed = System.nanoTime();
      node.restart();
      long serving = System.nanoTime();
      verify(written);
      System.out.printf(
          "%s round %d: %d of %d writes acknowledged, killed after %d ms, serving %d ms later,"
              + " verified in %d ms%n",
          bucket,
          round + 1,
          written.acknowledgedCount(),
          written.acknowledged().size(),
          (killed - startNanos) / NANOS_PER_MILLI,
          (serving - killed) / NANOS_PER_MILLI,
          (System.nanoTime() - serving) / NANOS_PER_MILLI);
    }
  }

  private static void killDuringWrites(KillAction kill, WriteLog written, int round)
      throws Exception {
    var stop = new AtomicBoolean();
    long before = written.acknowledgedCount();
    try (var store = new NodeS3Client(node.s3Url());
        var writers = Executors.newFixedThreadPool(WRITERS)) {
      for (int writer = 0; writer < WRITERS; writer++) {
        var prefix = "round-" + round + "/writer-" + writer + "/";
        var _ = writers.submit(() -> write(store, prefix, stop, written));
      }
      await("enough acknowledged objects")
          .atMost(Duration.ofSeconds(60))
          .pollDelay(Duration.ofMillis(20))
          .pollInterval(Duration.ofMillis(20))
          .until(() -> written.acknowledgedCount() - before >= ACKNOWLEDGED_BEFORE_KILL);
      kill.run(node);
      stop.set(true);
      writers.shutdown();
      assertThat(writers.awaitTermination(60, TimeUnit.SECONDS)).isTrue();
    }
    assertThat(written.acknowledged()).as("some writes were in flight").containsValue(false);
  }

  private static void write(
      NodeS3Client store, String prefix, AtomicBoolean stop, WriteLog written) {
    for (int i = 0; !stop.get(); i++) {
      var key = prefix + i;
      written.acknowledged().put(key, false);
      try {
        store.put(written.bucket(), key, content(key));
        written.acknowledged().put(key, true);
      } catch (SdkException e) {
        // The node was killed, so the object may or may not exist.
        return;
      }
    }
  }

  private static byte[] content(String key) {
    var random = new Random(key.hashCode());
    return NodeS3Client.randomBytes(key.hashCode(), SIZES[random.nextInt(SIZES.length)]);
  }

  private static void verify(WriteLog written) throws Exception {
    var errors = new ArrayList<String>();
    try (var store = new NodeS3Client(node.s3Url())) {
      written
          .acknowledged()
          .forEach((key, acknowledged) -> {
            var found = store.find(written.bucket(), key);
            if (found == null ? acknowledged : !java.util.Arrays.equals(found, content(key))) {
              errors.add(key + (found == null ? " is missing" : " is corrupt"));
            }
          });
    }
    assertThat(errors).isEmpty();
    assertThat(node.rest().deepScanIssues()).as("deep scan issues").isEmpty();
  }
}
