package io.kintsugi.monitoring.analytics;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateResult;
import io.kintsugi.contract.analytics.AnalyticsContract.Ingested;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerCounters;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.AppendBatch;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.QueryLatest;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.monitoring.analytics.raft.ReplicaSet;
import io.kintsugi.monitoring.analytics.store.PartitionCommand;
import io.kintsugi.monitoring.analytics.store.QueryCancellation;
import io.kintsugi.monitoring.analytics.store.SampleDatabase;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Serves a worker's writes and queries.
final class WorkerRequestHandler {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerRequestHandler.class);
  private static final long COMMIT_TIMEOUT_SECONDS = 8;
  private static final long CONFIRM_TIMEOUT_SECONDS = 3;
  private static final int MAX_PENDING_QUERIES = 32;

  private final RuntimeEnvironment env;
  private final WorkerStorage storage;
  private final BlockingPool queryPool;
  private final BlockingPool writePool;
  private final Map<QueryCancellation, AggregateQuery> running = new HashMap<>();
  private long storageBytes;
  private long proposals;
  private long proposalFailures;
  private long proposalNanos;
  private long queries;
  private int pendingQueries;

  WorkerRequestHandler(
      RuntimeEnvironment env,
      WorkerStorage storage,
      BlockingPool queryPool,
      BlockingPool writePool) {
    this.env = env;
    this.storage = storage;
    this.queryPool = queryPool;
    this.writePool = writePool;
  }

  void register() {
    var bus = env.bus();
    var member = storage.member();
    bus.subscribe(
        AnalyticsWorkerContract.WORKER_REPORTED.local(),
        status -> storageBytes = status.storageBytes());
    bus.handle(AnalyticsWorkerContract.APPEND_BATCH.at(member), this::append);
    bus.handle(
        AnalyticsWorkerContract.CHECK_BATCH.at(member),
        request -> writePool.run(() -> check(request)));
    bus.handle(
        AnalyticsWorkerContract.QUERY_PARTITION.at(member),
        request ->
            query(
                List.of(request.partition()),
                request.query(),
                AnalyticsWorkerContract.QUERY_PARTITION.timeoutMillis()));
    bus.subscribe(AnalyticsContract.QUERY_ABANDONED, event -> cancel(event.id()));
    bus.handle(
        AnalyticsWorkerContract.EXPORT_PARTITION.at(member),
        request ->
            queryPool.run(() -> storage.replicas().database().exportHistory(request.partition())));
    bus.handle(
        AnalyticsWorkerContract.EXPORT_PARTITION_METRICS.at(member),
        from -> queryPool.run(() -> storage.replicas().database().exportUserMetrics(from)));
    bus.handle(AnalyticsWorkerContract.QUERY_LATEST.at(member), this::latest);
    bus.handle(AnalyticsWorkerContract.COMPUTE, this::compute);
  }

  WorkerCounters counters(long elections) {
    return new WorkerCounters(proposals, proposalFailures, proposalNanos / 1e9, queries, elections);
  }

  private EmptyResponse check(AppendBatch request) throws IOException {
    storage.requireSpace();
    if (PartitionCommand.decode(request.entry().toByteArray())
        instanceof PartitionCommand.Batch batch) {
      storage.replicas().database().partition(request.partition()).requireRoomFor(batch);
    }
    return new EmptyResponse();
  }

  private Future<Ingested> append(AppendBatch request) {
    return writePool
        .run(() -> request.checked() ? new EmptyResponse() : check(request))
        .compose(_ -> propose(request))
        .map(_ ->
            new Ingested(request.partition(), WorkerStatus.idOf(storage.member()), storageBytes));
  }

  private Future<?> propose(AppendBatch request) {
    long startNanos = env.nanos();
    return awaitRaft(() -> storage.replicas().append(request.partition(), request.entry().view()))
        .timeout(COMMIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .transform(result -> {
          proposals++;
          proposalNanos += env.nanos() - startNanos;
          if (result.succeeded()) {
            return Future.succeededFuture();
          }
          proposalFailures++;
          LOG.debug("Proposal failed partition={}", request.partition(), result.cause());
          return Future.failedFuture(
              KintsugiException.unavailable("The batch was not committed", FailureReason.RAFT));
        });
  }

  /// Submits a Ratis request, which does not block, and completes on the calling context.
  static Future<?> awaitRaft(Callable<CompletableFuture<?>> request) {
    try {
      return Future.fromCompletionStage(request.call(), requireNonNull(Vertx.currentContext()));
    } catch (Exception e) {
      return Future.failedFuture(e);
    }
  }

  private Future<AggregateResult> compute(AggregateQuery query) {
    return writePool
        .run(() -> storage.replicas().status(env.clock().instant()))
        .compose(replicas ->
            query(
                replicas.stream()
                    .filter(ReplicaStatus::leads)
                    .map(ReplicaStatus::partition)
                    .toList(),
                query,
                AnalyticsWorkerContract.COMPUTE.timeoutMillis()));
  }

  /// @param timeoutMillis how long the caller waits; the query is cancelled after that
  private Future<AggregateResult> query(
      List<Integer> partitions, AggregateQuery query, long timeoutMillis) {
    var cancellation = new QueryCancellation();
    var metric = query.filter().metric();
    var result =
        read(
            partitions,
            metric != null && metric.startsWith(AnalyticsContract.SYSTEM_PREFIX),
            (database, unconfirmed) ->
                new AggregateResult(
                    database.aggregate(partitions, query, cancellation), unconfirmed, 1, 1));
    var timeout = env.after(Duration.ofMillis(timeoutMillis), cancellation::cancel);
    running.put(cancellation, query);
    return result.andThen(_ -> {
      timeout.cancel();
      running.remove(cancellation);
    });
  }

  private void cancel(String queryId) {
    running.forEach((cancellation, query) -> {
      if (queryId.equals(query.id())) {
        cancellation.cancel();
      }
    });
  }

  private Future<LatestSamples> latest(QueryLatest request) {
    return read(
        List.of(request.partition()),
        /* own= */ false,
        (database, unconfirmed) -> {
          var found = database.latest(request.partition(), request.query());
          return new LatestSamples(found.samples(), found.omittedSeries(), !unconfirmed.isEmpty());
        });
  }

  private interface DatabaseRead<T> {
    T run(SampleDatabase database, List<Integer> unconfirmedPartitions) throws SQLException;
  }

  /// A replica that cannot confirm that it leads still answers, but its result is incomplete.
  ///
  /// @param own whether it reads Kintsugi's own history, for which room is reserved
  private <T> Future<T> read(List<Integer> partitions, boolean own, DatabaseRead<T> read) {
    if (pendingQueries >= (own ? 2 : 1) * MAX_PENDING_QUERIES) {
      throw KintsugiException.of(FailureCode.QUEUE_FULL, "Too many analytics queries are waiting");
    }
    var replicas = storage.replicas();
    pendingQueries++;
    queries++;
    var unconfirmed = new TreeSet<Integer>();
    var confirmations = new ArrayList<Future<?>>();
    for (int partition : partitions) {
      confirmations.add(
          awaitRaft(() -> replicas.confirmLeadership(partition))
              .timeout(CONFIRM_TIMEOUT_SECONDS, TimeUnit.SECONDS)
              .onFailure(cause -> {
                LOG.debug("Leadership not confirmed partition={}", partition, cause);
                unconfirmed.add(partition);
              }));
    }
    return Future.join(confirmations)
        .transform(_ -> queryPool.run(() -> scan(replicas, List.copyOf(unconfirmed), read)))
        .onComplete(_ -> pendingQueries--);
  }

  private static <T> T scan(ReplicaSet replicas, List<Integer> unconfirmed, DatabaseRead<T> read) {
    try {
      return read.run(replicas.database(), unconfirmed);
    } catch (SQLException e) {
      LOG.warn("Analytics query failed cause=\"{}\"", e.getMessage());
      throw new KintsugiException(
          FailureCode.STORAGE_ERROR,
          "Failed to read data. See the worker's log.",
          Map.of("storage_type", "duckdb", "operation", "query"));
    }
  }
}
