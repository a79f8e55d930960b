package io.kintsugi.monitoring.analytics;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateResult;
import io.kintsugi.contract.analytics.AnalyticsContract.Aggregates;
import io.kintsugi.contract.analytics.AnalyticsContract.ExportHistory;
import io.kintsugi.contract.analytics.AnalyticsContract.GroupSummary;
import io.kintsugi.contract.analytics.AnalyticsContract.Ingest;
import io.kintsugi.contract.analytics.AnalyticsContract.Ingested;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricPage;
import io.kintsugi.contract.analytics.AnalyticsContract.PartitionHistory;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import io.kintsugi.contract.analytics.AnalyticsContract.Summary;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.AppendBatch;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.QueryLatest;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.QueryPartition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.monitoring.analytics.raft.ReplicaSet;
import io.kintsugi.monitoring.analytics.store.PartitionCommand;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/// Sends writes to the leaders of their partitions, and queries to the best available replicas.
final class PartitionRouter {
  private static final int MAX_PENDING_SAMPLES = 200_000;
  private static final Summary EMPTY = new Summary(0, 0, 0, 0, 0, 0, 0);

  private final RuntimeEnvironment env;
  private final WorkerDirectory directory;
  private final long writeTimeoutMillis;
  private int pendingSamples;

  PartitionRouter(RuntimeEnvironment env, WorkerDirectory directory, long writeTimeoutMillis) {
    this.env = env;
    this.directory = directory;
    this.writeTimeoutMillis = writeTimeoutMillis;
  }

  static int partitionOf(String key) {
    return Math.floorMod(PartitionCommand.stableHash(key), AnalyticsContract.PARTITIONS);
  }

  Future<Ingested> ingest(Ingest batch) {
    int size = batch.samples().size();
    if (size == 0) {
      throw KintsugiException.invalid("The batch has no samples");
    }
    // Users cannot fill the room that is reserved for Kintsugi's own history.
    boolean own = batch.samples().getFirst().key().startsWith(AnalyticsContract.SYSTEM_PREFIX);
    if (pendingSamples + size > (own ? 2 : 1) * MAX_PENDING_SAMPLES) {
      throw KintsugiException.of(
          FailureCode.QUEUE_FULL, "Too many samples are waiting to be stored");
    }
    pendingSamples += size;
    long now = env.clock().millis();
    return env.compute(() -> split(batch, now))
        .compose(this::append)
        .onComplete(_ -> pendingSamples -= size);
  }

  private static List<AppendBatch> split(Ingest batch, long nowMillis) {
    var partitions = new HashMap<String, Integer>();
    var samples = new LinkedHashMap<Integer, List<Sample>>();
    for (var sample : batch.samples()) {
      // Such a value has no histogram bucket, so the roll-up would fail on every replica for good.
      if (!Double.isFinite(sample.value())) {
        throw KintsugiException.invalid("The value of " + sample.key() + " is not finite");
      }
      var partition = partitions.computeIfAbsent(sample.key(), PartitionRouter::partitionOf);
      samples.computeIfAbsent(partition, _ -> new ArrayList<>()).add(sample);
    }
    var parts = new ArrayList<AppendBatch>();
    samples.forEach((partition, part) -> {
      var entry = PartitionCommand.encodeBatch(batch.batchId(), nowMillis, part);
      if (entry.length > ReplicaSet.MAX_ENTRY_BYTES) {
        throw KintsugiException.invalid("The batch has too much data; send smaller batches");
      }
      parts.add(new AppendBatch(partition, InlineBytes.of(entry), samples.size() > 1));
    });
    return parts;
  }

  /// All leaders must accept their part before any stores it.
  private Future<Ingested> append(List<AppendBatch> parts) {
    var checks =
        parts.stream()
            .filter(AppendBatch::checked)
            .map(part -> callLeader(AnalyticsWorkerContract.CHECK_BATCH, part))
            .toList();
    return Future.all(checks)
        .compose(_ ->
            Future.join(
                parts.stream()
                    .map(part -> callLeader(AnalyticsWorkerContract.APPEND_BATCH, part))
                    .toList()))
        .map(results -> results.<Ingested>resultAt(0));
  }

  Future<PartitionHistory> exportHistory(ExportHistory request) {
    return env.bus()
        .request(
            AnalyticsWorkerContract.EXPORT_PARTITION.at(leaderOf(request.partition())), request);
  }

  Future<MetricPage> exportMetrics(MetricCursor from) {
    return env.bus()
        .request(
            AnalyticsWorkerContract.EXPORT_PARTITION_METRICS.at(leaderOf(from.partition())), from);
  }

  private String leaderOf(int partition) {
    return directory
        .leader(partition)
        .orElseThrow(() -> explainNoLeader(partition))
        .worker()
        .member();
  }

  Future<Ingested> restoreHistory(PartitionHistory history) {
    return append(List.of(new AppendBatch(history.partition(), history.content(), false)));
  }

  /// Retries across elections, which is safe because partitions recognize the batch id.
  private <A extends Record> Future<A> callLeader(
      RpcMethod<AppendBatch, A> call, AppendBatch part) {
    return RetryPolicy.<A>runWithDeadline(
            env,
            writeTimeoutMillis,
            () -> true,
            () ->
                directory
                    .leader(part.partition())
                    .map(leader -> env.bus().request(call.at(leader.worker().member()), part))
                    .orElseGet(() -> Future.failedFuture(explainNoLeader(part.partition()))))
        .recover(cause ->
            Future.failedFuture(
                RetryPolicy.isRetryable(KintsugiException.from(cause))
                    ? explainNoLeader(part.partition())
                    : cause));
  }

  private KintsugiException explainNoLeader(int partition) {
    var live = directory.live();
    if (!live.isEmpty()
        && live.stream().allMatch(one -> AnalyticsWorkerVerticle.DISK_FULL.equals(one.problem()))) {
      return WorkerStorage.diskFull(live.getFirst().id(), live.getFirst().freeBytes());
    }
    var known = directory.lastKnown(partition);
    int required = known.map(replica -> replica.members().size() / 2 + 1).orElse(1);
    int available = directory.replicas(partition).size();
    return KintsugiException.unavailable(
            ("Partition %d needs %d workers and has %d. The batch may be"
                    + " stored later; send it again with the same Idempotency-Key.")
                .formatted(partition, required, available),
            FailureReason.RAFT)
        .withDetails(
            Map.of(
                "term", "" + known.map(ReplicaStatus::term).orElse(0L),
                "required_nodes", "" + required,
                "available_nodes", "" + available));
  }

  /// A query for one metric reads one partition. A query for all metrics merges the totals and
  /// concatenates the groups, so it may group only by key and cannot have windows or percentiles.
  Future<AggregateResult> aggregate(AggregateQuery query) {
    var metric = query.filter().metric();
    if (metric == null
        && (query.percentiles()
            || query.windowMillis() > 0
            || !List.of(AnalyticsContract.KEY_LABEL).containsAll(query.groupBy()))) {
      throw KintsugiException.invalid("This query requires a metric");
    }
    var partitions =
        metric == null
            ? IntStream.range(0, AnalyticsContract.PARTITIONS).boxed().toList()
            : List.of(partitionOf(metric));
    var parts = partitions.stream().map(partition -> query(partition, query)).toList();
    return Future.all(parts).map(_ -> merge(parts.stream().map(Future::result).toList()));
  }

  /// A partition that has no replica counts as empty and incomplete.
  private Future<AggregateResult> query(int partition, AggregateQuery query) {
    var nothing = new Aggregates(new GroupSummary(Map.of(), EMPTY, List.of()), List.of());
    return callAnyReplica(
        AnalyticsWorkerContract.QUERY_PARTITION,
        new QueryPartition(partition, query),
        directory.replicas(partition),
        new AggregateResult(nothing, List.of(partition), 0, 0));
  }

  /// Tries the replicas in order, and returns `fallback` if none answers.
  private <Q extends Record, A extends Record> Future<A> callAnyReplica(
      RpcMethod<Q, A> call, Q request, List<WorkerDirectory.Placement> replicas, A fallback) {
    if (replicas.isEmpty()) {
      return Future.succeededFuture(fallback);
    }
    return env.bus()
        .request(call.at(replicas.getFirst().worker().member()), request)
        .recover(cause ->
            RetryPolicy.isRetryable(KintsugiException.from(cause))
                ? callAnyReplica(call, request, replicas.subList(1, replicas.size()), fallback)
                : Future.failedFuture(cause));
  }

  Future<LatestSamples> latest(LatestQuery query) {
    var partitions =
        query.keys().isEmpty()
            ? IntStream.range(0, AnalyticsContract.PARTITIONS)
            : query.keys().stream().mapToInt(PartitionRouter::partitionOf).distinct();
    var parts =
        partitions
            .mapToObj(partition ->
                callAnyReplica(
                    AnalyticsWorkerContract.QUERY_LATEST,
                    new QueryLatest(partition, query),
                    directory.replicas(partition),
                    new LatestSamples(List.of(), 0, true)))
            .toList();
    return Future.all(parts).map(all -> mergeLatest(all.list()));
  }

  /// Takes one series of each key in turn until the limit is reached, and sorts them by key.
  private static LatestSamples mergeLatest(List<LatestSamples> parts) {
    record Ranked(int rank, Sample sample) {}
    var ranks = new HashMap<String, Integer>();
    var ranked = new ArrayList<Ranked>();
    long total = 0;
    for (var part : parts) {
      total += part.samples().size() + part.omittedSeries();
      part.samples()
          .forEach(one -> ranked.add(new Ranked(ranks.merge(one.key(), 1, Integer::sum), one)));
    }
    var samples =
        ranked.stream()
            .sorted(Comparator.comparingInt(Ranked::rank))
            .limit(LatestSamples.MAX_SERIES)
            .map(Ranked::sample)
            .sorted(Comparator.comparing(Sample::key))
            .toList();
    return new LatestSamples(
        samples, total - samples.size(), parts.stream().anyMatch(LatestSamples::partial));
  }

  private AggregateResult merge(List<AggregateResult> parts) {
    var totals = parts.stream().map(part -> part.aggregates().total()).toList();
    var summary = totals.stream().map(GroupSummary::summary).reduce(EMPTY, PartitionRouter::add);
    int responding = directory.live().size();
    return new AggregateResult(
        new Aggregates(
            new GroupSummary(Map.of(), summary, totals.getFirst().windows()),
            parts.stream().flatMap(part -> part.aggregates().groups().stream()).toList()),
        parts.stream().flatMap(part -> part.incompletePartitions().stream()).toList(),
        responding + directory.missing().size(),
        responding);
  }

  private static Summary add(Summary a, Summary b) {
    if (a.count() == 0 || b.count() == 0) {
      return a.count() == 0 ? b : a;
    }
    return new Summary(
        a.count() + b.count(),
        a.sum() + b.sum(),
        Math.min(a.min(), b.min()),
        Math.max(a.max(), b.max()),
        0,
        0,
        0);
  }
}
