package io.kintsugi.contract.analytics;

import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateResult;
import io.kintsugi.contract.analytics.AnalyticsContract.ExportHistory;
import io.kintsugi.contract.analytics.AnalyticsContract.Ingested;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricPage;
import io.kintsugi.contract.analytics.AnalyticsContract.PartitionHistory;
import io.kintsugi.contract.analytics.AnalyticsContract.RemoveWorker;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;

/// Bus API of the analytics workers. Unless noted, a call is addressed with `at(member)`.
public final class AnalyticsWorkerContract {
  /// Published by every worker once per second, which is how workers are discovered.
  public static final Topic<WorkerStatus> WORKER_REPORTED =
      new Topic<>("analytics.event.worker-reported.v1", WorkerStatus.class);

  /// Appends a batch to a partition that the worker leads, and responds once it is applied.
  public static final RpcMethod<AppendBatch, Ingested> APPEND_BATCH =
      new RpcMethod<>("analytics.call.append-batch.v1", AppendBatch.class, Ingested.class, 10_000);

  /// Checks a batch against the series limits and the free space without storing it.
  public static final RpcMethod<AppendBatch, EmptyResponse> CHECK_BATCH =
      new RpcMethod<>(
          "analytics.call.check-batch.v1", AppendBatch.class, EmptyResponse.class, 10_000);

  public static final RpcMethod<QueryPartition, AggregateResult> QUERY_PARTITION =
      new RpcMethod<>(
          "analytics.call.query-partition.v1", QueryPartition.class, AggregateResult.class, 20_000);

  public static final RpcMethod<QueryLatest, LatestSamples> QUERY_LATEST =
      new RpcMethod<>(
          "analytics.call.query-latest.v1", QueryLatest.class, LatestSamples.class, 4_000);

  public static final RpcMethod<ExportHistory, PartitionHistory> EXPORT_PARTITION =
      new RpcMethod<>(
          "analytics.call.export-partition.v1",
          ExportHistory.class,
          PartitionHistory.class,
          10_000);

  public static final RpcMethod<MetricCursor, MetricPage> EXPORT_PARTITION_METRICS =
      new RpcMethod<>(
          "analytics.call.export-partition-metrics.v1",
          MetricCursor.class,
          MetricPage.class,
          10_000);

  /// Queries the partitions that this node's worker leads. It has no target.
  public static final RpcMethod<AggregateQuery, AggregateResult> COMPUTE =
      new RpcMethod<>("analytics.call.compute.v1", AggregateQuery.class, AggregateResult.class)
          .local();

  /// Creates an empty replica, which the partition's leader then adds to its group.
  public static final RpcMethod<JoinPartition, EmptyResponse> JOIN_PARTITION =
      new RpcMethod<>("analytics.call.join-partition.v1", JoinPartition.class, EmptyResponse.class);

  /// Tells a worker that the named one, which may be itself, must no longer hold replicas.
  public static final RpcMethod<RemoveWorker, EmptyResponse> EXCLUDE_WORKER =
      new RpcMethod<>("analytics.call.exclude-worker.v1", RemoveWorker.class, EmptyResponse.class);

  /// Carries one Ratis request and its reply.
  public static final RpcMethod<RaftMessage, RaftMessage> EXCHANGE_RAFT_MESSAGE =
      new RpcMethod<>(
          "analytics.call.exchange-raft-message.v1", RaftMessage.class, RaftMessage.class, 10_000);

  /// Asks the control, without a target, which worker may create the partitions. The first caller
  /// is chosen for good, so that a partition is never created twice.
  public static final RpcMethod<Founder, Founder> CLAIM_FOUNDER =
      new RpcMethod<>("analytics.call.claim-founder.v1", Founder.class, Founder.class, 5_000);

  /// An encoded batch for one partition.
  ///
  /// @param checked whether [#CHECK_BATCH] has accepted it
  public record AppendBatch(int partition, InlineBytes entry, boolean checked) {}

  public record QueryPartition(int partition, AggregateQuery query) {}

  public record QueryLatest(int partition, LatestQuery query) {}

  public record JoinPartition(int partition) {}

  public enum RaftCall {
    REQUEST_VOTE,
    APPEND_ENTRIES,
    INSTALL_SNAPSHOT,
    START_ELECTION
  }

  public record RaftMessage(RaftCall call, InlineBytes protobuf) {}

  public record Founder(String member) {}

  private AnalyticsWorkerContract() {}
}
