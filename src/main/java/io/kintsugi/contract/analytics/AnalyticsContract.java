package io.kintsugi.contract.analytics;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bus API of the analytics control, which routes writes and queries to the workers.
///
/// A partition without a quorum fails a write with UNAVAILABLE and the reason `raft`.
public final class AnalyticsContract {
  /// The prefix of the keys under which Kintsugi stores its own history.
  public static final String SYSTEM_PREFIX = "kintsugi.";

  /// The name under which a query can group by metric key.
  public static final String KEY_LABEL = "__name__";

  public static final int PARTITIONS = 4;

  /// Stores a batch. Nothing is stored if it is rejected as invalid. After any other failure a part
  /// may be stored, and sending it again with the same id stores the rest.
  public static final RpcMethod<Ingest, Ingested> INGEST =
      new RpcMethod<>("analytics.call.ingest.v1", Ingest.class, Ingested.class);

  public static final RpcMethod<AggregateQuery, AggregateResult> AGGREGATE =
      new RpcMethod<>("analytics.call.aggregate.v1", AggregateQuery.class, AggregateResult.class);

  /// Tells the workers that no caller waits for the result of a query.
  public static final Topic<QueryAbandoned> QUERY_ABANDONED =
      new Topic<>("analytics.event.query-abandoned.v1", QueryAbandoned.class);

  /// Returns the newest sample of each series that users have stored.
  public static final RpcMethod<LatestQuery, LatestSamples> GET_LATEST_SAMPLES =
      new RpcMethod<>(
          "analytics.call.get-latest-samples.v1", LatestQuery.class, LatestSamples.class, 5_000);

  public static final RpcMethod<ListWorkers, WorkerList> LIST_WORKERS =
      new RpcMethod<>("analytics.call.list-workers.v1", ListWorkers.class, WorkerList.class);

  /// Starts moving a worker's replicas to the other workers. Fails with NOT_FOUND, or with CONFLICT
  /// if no other worker is running.
  public static final RpcMethod<RemoveWorker, EmptyResponse> REMOVE_WORKER =
      new RpcMethod<>("analytics.call.remove-worker.v1", RemoveWorker.class, EmptyResponse.class);

  /// Exports the newest hours of Kintsugi's own history in a partition, at most 2 MB.
  public static final RpcMethod<ExportHistory, PartitionHistory> EXPORT_HISTORY =
      new RpcMethod<>(
          "analytics.call.export-history.v1", ExportHistory.class, PartitionHistory.class, 12_000);

  /// Exports a page of the metrics that users have written, at most 2 MB.
  public static final RpcMethod<MetricCursor, MetricPage> EXPORT_METRICS =
      new RpcMethod<>(
          "analytics.call.export-metrics.v1", MetricCursor.class, MetricPage.class, 12_000);

  /// Adds the part of an export that the partition does not have, so it is idempotent.
  public static final RpcMethod<PartitionHistory, Ingested> RESTORE_HISTORY =
      new RpcMethod<>(
          "analytics.call.restore-history.v1", PartitionHistory.class, Ingested.class, 12_000);

  public record ExportHistory(int partition) {}

  /// A position in the export of user metrics.
  ///
  /// @param resolution 0 for samples, 1 for minutes and 2 for hours
  /// @param offset the number of rows that arrived at `receivedMillis` and were already exported
  public record MetricCursor(int partition, int resolution, long receivedMillis, long offset) {
    public static final MetricCursor START = new MetricCursor(0, 0, 0, 0);
  }

  /// A page of user metrics, which may be empty.
  ///
  /// @param next null after the last page
  public record MetricPage(PartitionHistory data, @Nullable MetricCursor next) {}

  /// Hourly summaries of Kintsugi's own history, or user metrics.
  ///
  /// @param rows the number of summaries, or of the samples that the user metrics represent
  /// @param content an encoding that only analytics interprets
  public record PartitionHistory(int partition, long rows, InlineBytes content) {}

  public record Sample(String key, double value, long epochMillis, Map<String, String> tags) {
    public Sample {
      tags = Map.copyOf(tags);
    }
  }

  /// A batch of validated samples. A partition ignores an id that it has recently stored.
  public record Ingest(String batchId, List<Sample> samples) {
    public Ingest {
      samples = List.copyOf(samples);
    }
  }

  /// Where the first sample of a batch was stored.
  public record Ingested(int partition, String workerId, long storageBytes) {}

  /// Selects samples.
  ///
  /// @param metric a key, or null for all keys. Those of Kintsugi's own history are then selected
  ///   only by a pattern for [#KEY_LABEL]
  /// @param fromMillis inclusive
  /// @param toMillis exclusive
  /// @param tags tags that a sample must all have
  /// @param patterns by tag name, patterns of which one must match; `*` matches any text
  public record SampleFilter(
      @Nullable String metric,
      long fromMillis,
      long toMillis,
      Map<String, String> tags,
      Map<String, List<String>> patterns) {
    public SampleFilter {
      tags = Map.copyOf(tags);
      patterns = Map.copyOf(patterns);
    }

    public static SampleFilter of(
        @Nullable String metric, long fromMillis, long toMillis, Map<String, String> tags) {
      return new SampleFilter(metric, fromMillis, toMillis, tags, Map.of());
    }
  }

  /// Summarizes the selected samples in total, by group and by time window.
  ///
  /// @param groupBy tag names; [#EACH_SERIES] groups by all tags
  /// @param windowMillis the length of a window, or 0 for none
  /// @param stepMillis the distance between windows, of which `windowMillis` is a multiple
  /// @param percentiles whether to compute them, which across partitions only a worker can do
  /// @param id names the query in [#QUERY_ABANDONED], or is null
  public record AggregateQuery(
      SampleFilter filter,
      List<String> groupBy,
      long windowMillis,
      long stepMillis,
      boolean percentiles,
      @Nullable String id) {
    public static final List<String> EACH_SERIES = List.of("*");

    public AggregateQuery {
      groupBy = List.copyOf(groupBy);
    }

    public AggregateQuery(
        SampleFilter filter,
        List<String> groupBy,
        long windowMillis,
        long stepMillis,
        boolean percentiles) {
      this(filter, groupBy, windowMillis, stepMillis, percentiles, null);
    }

    public AggregateQuery withId(String queryId) {
      return new AggregateQuery(filter, groupBy, windowMillis, stepMillis, percentiles, queryId);
    }
  }

  public record QueryAbandoned(String id) {}

  /// Statistics of some samples. All are 0 if there are none, as are percentiles not asked for.
  public record Summary(
      long count, double sum, double min, double max, double p50, double p95, double p99) {
    public double average() {
      return sum / count;
    }
  }

  public record WindowSummary(long startMillis, long endMillis, Summary summary) {}

  /// The samples that have the same values for the grouping tags.
  ///
  /// @param labels omits the tags that these samples lack
  /// @param windows oldest first, without empty ones
  public record GroupSummary(
      Map<String, String> labels, Summary summary, List<WindowSummary> windows) {
    public GroupSummary {
      labels = Map.copyOf(labels);
      windows = List.copyOf(windows);
    }
  }

  public record Aggregates(GroupSummary total, List<GroupSummary> groups) {
    public Aggregates {
      groups = List.copyOf(groups);
    }
  }

  /// The result of a query.
  ///
  /// @param incompletePartitions those that did not answer, or whose answer came from a replica
  ///   that may lack acknowledged writes
  public record AggregateResult(
      Aggregates aggregates,
      List<Integer> incompletePartitions,
      int totalWorkers,
      int respondingWorkers) {
    public AggregateResult {
      incompletePartitions = List.copyOf(incompletePartitions);
    }

    public boolean partial() {
      return !incompletePartitions.isEmpty();
    }
  }

  /// Selects samples outside Kintsugi's own history.
  ///
  /// @param keys empty selects all
  /// @param toMillis exclusive
  public record LatestQuery(List<String> keys, long fromMillis, long toMillis) {
    public LatestQuery {
      keys = List.copyOf(keys);
    }
  }

  /// One sample per series, for at most [#MAX_SERIES] series, which are shared evenly among the
  /// keys.
  ///
  /// @param partial whether a partition did not answer, or may lack acknowledged writes
  public record LatestSamples(List<Sample> samples, long omittedSeries, boolean partial) {
    public static final int MAX_SERIES = 1_000;

    /// The name under which `omittedSeries` is exported.
    public static final String OMITTED_METRIC = "user_series_omitted";

    public LatestSamples {
      samples = List.copyOf(samples);
    }
  }

  public record ListWorkers() {}

  /// The workers that report, and the ids of the partition members that do not.
  public record WorkerList(Instant startedAt, List<WorkerStatus> live, List<String> missing) {
    public WorkerList {
      live = List.copyOf(live);
      missing = List.copyOf(missing);
    }
  }

  /// A worker's report about itself.
  ///
  /// @param member the Raft peer id: the worker id, a dot and a random id of its data directory
  /// @param problem why the worker cannot store data, or null if it can
  /// @param leaving whether the worker has been removed and waits for its replicas to move
  public record WorkerStatus(
      String member,
      String node,
      @Nullable String problem,
      boolean leaving,
      long storageBytes,
      long freeBytes,
      List<ReplicaStatus> replicas,
      WorkerCounters counters) {
    public WorkerStatus {
      replicas = List.copyOf(replicas);
    }

    public String id() {
      return idOf(member);
    }

    public static String idOf(String member) {
      return member.substring(0, member.lastIndexOf('.'));
    }
  }

  /// Totals since the worker started. A proposal lasts until its entry is committed and applied.
  public record WorkerCounters(
      long proposals,
      long proposalFailures,
      double proposalSeconds,
      long queries,
      long elections) {}

  /// The Raft state of one partition on one worker.
  ///
  /// @param role `leader`, `follower` or `candidate`
  /// @param members the Raft peer ids of the current and, during a change, the previous members
  /// @param settled whether the membership is committed and no change is in progress
  public record ReplicaStatus(
      int partition,
      String role,
      long term,
      @Nullable String leader,
      long lastLogIndex,
      long appliedIndex,
      long snapshotIndex,
      @Nullable Instant lastHeartbeat,
      List<String> members,
      boolean settled) {
    public ReplicaStatus {
      members = List.copyOf(members);
    }

    public boolean leads() {
      return role.equals("leader");
    }
  }

  public record RemoveWorker(String id) {}

  private AnalyticsContract() {}
}
