package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for origin outages. An unreachable origin is *down*; after a timeout, or when
/// marked lost, it is *out*. The shards of an origin that is out are backfilled elsewhere, and the
/// excess copies are trimmed when it returns.
public final class CatalogOutageContract {
  public static final RpcMethod<ListOutages, OutageList> LIST_OUTAGES =
      new RpcMethod<>("catalog.call.list-outages.v1", ListOutages.class, OutageList.class);
  public static final RpcMethod<RecordOutages, OutageList> RECORD_OUTAGES =
      new RpcMethod<>("catalog.call.record-outages.v1", RecordOutages.class, OutageList.class);
  public static final RpcMethod<MarkLost, OutageList> MARK_LOST =
      new RpcMethod<>("catalog.call.mark-lost.v1", MarkLost.class, OutageList.class);

  /// Has a long timeout because it waits for the counters.
  public static final RpcMethod<FindNeededOrigins, NeededOrigins> FIND_NEEDED_ORIGINS =
      new RpcMethod<>(
          "catalog.call.find-needed-origins.v1",
          FindNeededOrigins.class,
          NeededOrigins.class,
          21_600_000);

  public static final RpcMethod<EnqueueBackfills, BackfillsEnqueued> ENQUEUE_BACKFILLS =
      new RpcMethod<>(
          "catalog.call.enqueue-backfills.v1",
          EnqueueBackfills.class,
          BackfillsEnqueued.class,
          60_000);
  public static final RpcMethod<EnqueueTrims, TrimsEnqueued> ENQUEUE_TRIMS =
      new RpcMethod<>(
          "catalog.call.enqueue-trims.v1", EnqueueTrims.class, TrimsEnqueued.class, 60_000);
  public static final RpcMethod<TrimShards, ShardsTrimmed> TRIM_SHARDS =
      new RpcMethod<>("catalog.call.trim-shards.v1", TrimShards.class, ShardsTrimmed.class);

  public record ListOutages() {}

  public record OutageList(List<Outage> outages) {
    public OutageList {
      outages = List.copyOf(outages);
    }
  }

  /// An origin that is down or has only just returned.
  ///
  /// @param since when the outage started; brief recoveries do not reset it
  /// @param markedLost whether an operator marked the origin as lost
  /// @param out whether its shards are to be rebuilt elsewhere
  public record Outage(String originId, Instant since, boolean markedLost, boolean out) {}

  /// Records the observed availability of origins. Idempotent.
  ///
  /// @param down current outages; a known one retains its start time and lost mark
  /// @param recovered origins that are stable again; their outage and lost mark are deleted
  public record RecordOutages(List<Outage> down, List<String> recovered) {
    public RecordOutages {
      down = List.copyOf(down);
      recovered = List.copyOf(recovered);
    }
  }

  /// Marks or unmarks an origin as lost. The change is journaled.
  public record MarkLost(String originId, boolean lost, Instant at) {}

  /// Finds which of the given origins store a live shard that has no copy outside this set.
  public record FindNeededOrigins(List<String> originIds) {
    public FindNeededOrigins {
      originIds = List.copyOf(originIds);
    }
  }

  public record NeededOrigins(List<String> originIds) {
    public NeededOrigins {
      originIds = List.copyOf(originIds);
    }
  }

  /// A reachable origin that may receive shards.
  ///
  /// @param availableBytes the size of the largest shard that fits; null for no limit
  /// @param group the placement group, which may hold at most `m` shards of a segment; null for no
  ///   limit
  /// @param failureDomain the same for origins that share a `domain` label, a disk or a server
  public record CandidateOrigin(
      String originId,
      String domain,
      boolean writable,
      @Nullable Long availableBytes,
      @Nullable String group,
      String failureDomain,
      String storageClass) {
    /// Describes an origin of the class STANDARD that shares no hardware with another.
    public CandidateOrigin(
        String originId,
        String domain,
        boolean writable,
        @Nullable Long availableBytes,
        @Nullable String group) {
      this(originId, domain, writable, availableBytes, group, domain, StorageClass.STANDARD);
    }
  }

  /// Scans a page of live segments in write id order and enqueues a heal task for each one that
  /// lacks a shard because an origin is out, provided a failure domain is free.
  ///
  /// @param outCount the number of origins that are out and still needed; segments with less parity
  ///   are deferred
  /// @param max the number of segments to scan, 1 to 10,000
  /// @param outCountsInClass by origin id, replaces `outCount` with the number in that origin's
  ///   storage class
  public record EnqueueBackfills(
      List<String> outOriginIds,
      int outCount,
      List<CandidateOrigin> candidates,
      @Nullable String after,
      int max,
      Map<String, Integer> outCountsInClass) {
    public EnqueueBackfills {
      outOriginIds = List.copyOf(outOriginIds);
      candidates = List.copyOf(candidates);
      outCountsInClass = Map.copyOf(outCountsInClass);
    }

    public EnqueueBackfills(
        List<String> outOriginIds,
        int outCount,
        List<CandidateOrigin> candidates,
        @Nullable String after,
        int max) {
      this(outOriginIds, outCount, candidates, after, max, Map.of());
    }

    public int outCountInClassOf(String originId) {
      return outCountsInClass.getOrDefault(originId, outCount);
    }
  }

  /// Segment counts for one page.
  ///
  /// @param waiting segments with no free failure domain
  /// @param deferred segments skipped because too many origins are out
  /// @param nextAfter null on the last page
  public record BackfillsEnqueued(
      long enqueued, long waiting, long deferred, @Nullable String nextAfter) {}

  /// Scans a page of live segments and enqueues a trim task for each one that has duplicate shards
  /// and no open task.
  ///
  /// @param max the number of segments to scan, 1 to 10,000
  public record EnqueueTrims(@Nullable String after, int max) {}

  /// Segment counts for one page; `skipped` segments have an open task with another cause.
  public record TrimsEnqueued(long enqueued, long skipped, @Nullable String nextAfter) {}

  /// Removes excess copies of a live segment's shards and turns them into garbage shards. Fails
  /// with CONFLICT (`what=claim`) if the claim was lost.
  public record TrimShards(
      String sessionId, long taskId, int attempt, String writeId, List<ShardTrim> trims) {
    public TrimShards {
      trims = List.copyOf(trims);
    }
  }

  /// One excess copy to remove.
  ///
  /// @param keptAttemptId a verified copy that must still be usable, or nothing is removed
  /// @param copies for a replicated segment, how many usable replicas of any index must remain; if
  ///   null, the kept copy must have the same index
  public record ShardTrim(
      int shardIndex, String attemptId, String keptAttemptId, @Nullable Integer copies) {}

  /// The attempt ids of the removed copies.
  public record ShardsTrimmed(List<String> attemptIds) {
    public ShardsTrimmed {
      attemptIds = List.copyOf(attemptIds);
    }
  }

  private CatalogOutageContract() {}
}
