package io.kintsugi.monitoring.analytics;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.RaftMessage;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds partition replicas. It opens its storage in the background, so deployment waits for
/// neither DuckDB nor an election.
public final class AnalyticsWorkerVerticle
    extends FeatureVerticle<AnalyticsWorkerVerticle.Settings> {
  /// The settings of a worker.
  ///
  /// @param databaseFile relative to `directory`; null for the default name
  /// @param hourRetentionMillis null to follow the catalog's retention policy
  public record Settings(
      Path directory,
      @Nullable Path databaseFile,
      long snapshotEntries,
      @Nullable Long hourRetentionMillis,
      long startDelayMillis,
      @JsonUnwrapped Tuning tuning) {}

  /// The settings that only `verticles.json` changes.
  ///
  /// @param reserveBytes the free space below which the worker takes no writes
  public record Tuning(
      long rawRetentionMillis,
      long minuteRetentionMillis,
      long rollUpMillis,
      long reserveBytes,
      long reopenDelayMillis,
      long memoryBytes) {
    public static final Tuning DEFAULT =
        new Tuning(
            /* rawRetentionMillis= */ Duration.ofDays(7).toMillis(),
            /* minuteRetentionMillis= */ Duration.ofDays(14).toMillis(),
            /* rollUpMillis= */ Duration.ofHours(1).toMillis(),
            /* reserveBytes= */ 256_000_000,
            /* reopenDelayMillis= */ 5_000,
            /* memoryBytes= */ MemoryBudgets.PROCESS.offHeapAnalyticsBytes());
  }

  /// The problem that a worker reports while its disk is down to the reserve.
  static final String DISK_FULL = "the disk is full";

  private static final Logger LOG = LoggerFactory.getLogger(AnalyticsWorkerVerticle.class);
  private static final int RAFT_THREADS = 2 * AnalyticsContract.PARTITIONS;

  private final AtomicLong elections = new AtomicLong();
  private @Nullable WorkerStorage storage;
  private @Nullable ReplicaMaintainer maintainer;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var storagePool = pool("storage", 1);
    return storagePool
        .run(() ->
            new WorkerStorage(
                env,
                settings(),
                (member, request) -> send(env, member, request),
                elections::incrementAndGet))
        .compose(opened -> {
          storage = opened;
          var requests = new WorkerRequestHandler(env, opened, pool("query", 2), pool("write", 2));
          requests.register();
          var raftPool = pool("raft", RAFT_THREADS);
          env.bus()
              .handle(
                  AnalyticsWorkerContract.EXCHANGE_RAFT_MESSAGE.at(opened.member()),
                  request -> raftPool.run(() -> receive(opened, request)));
          maintainer =
              new ReplicaMaintainer(
                  env, settings(), opened, storagePool, () -> requests.counters(elections.get()));
          maintainer.start();
          return env.bus().registered();
        });
  }

  private BlockingPool pool(String name, int threads) {
    return new BlockingPool(vertx, name, threads);
  }

  private CompletableFuture<RaftMessage> send(
      RuntimeEnvironment env, String member, RaftMessage request) {
    var reply = Promise.<RaftMessage>promise();
    context.runOnContext(_ ->
        env.bus()
            .request(AnalyticsWorkerContract.EXCHANGE_RAFT_MESSAGE.at(member), request)
            .onComplete(reply));
    return reply.future().toCompletionStage().toCompletableFuture();
  }

  private static RaftMessage receive(WorkerStorage storage, RaftMessage request) {
    try {
      return storage.replicas().receive(request);
    } catch (IOException | IllegalStateException e) {
      LOG.debug("Raft request refused", e);
      throw KintsugiException.unavailable("Raft request refused: " + e.getMessage());
    }
  }

  @Override
  public Future<?> stop() {
    if (maintainer != null) {
      maintainer.stop();
    }
    var opened = storage;
    return opened == null
        ? Future.succeededFuture()
        : vertx.executeBlocking(() -> {
          opened.stop();
          return true;
        });
  }
}
