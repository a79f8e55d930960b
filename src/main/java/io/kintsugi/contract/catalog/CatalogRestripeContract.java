package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.core.bus.RpcMethod;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for restriping. A segment that is in the wrong storage class or layout is rewritten
/// once enough origins are available.
public final class CatalogRestripeContract {
  /// After this many failures in a row, a transition is reported as failing.
  public static final int ATTEMPTS_UNTIL_FAILING = 3;

  public static final RpcMethod<EnqueueRestripes, RestripesEnqueued> ENQUEUE_RESTRIPES =
      new RpcMethod<>(
          "catalog.call.enqueue-restripes.v1",
          EnqueueRestripes.class,
          RestripesEnqueued.class,
          60_000);
  public static final RpcMethod<EnqueueTransitions, TransitionsEnqueued> ENQUEUE_TRANSITIONS =
      new RpcMethod<>(
          "catalog.call.enqueue-transitions.v1",
          EnqueueTransitions.class,
          TransitionsEnqueued.class,
          60_000);

  public static final RpcMethod<SwapSegment, SegmentSwapped> SWAP_SEGMENT =
      new RpcMethod<>("catalog.call.swap-segment.v1", SwapSegment.class, SegmentSwapped.class);

  /// Scans a page of live segments in write id order. Enqueues a restripe task for each one that
  /// can now have its bucket's full layout, or that is in a Replicated bucket and has no replica in
  /// some writable failure domain. Shards outside their storage class get a move task, and segments
  /// that belong in another class become pending transitions.
  ///
  /// @param max the number of segments to scan, 1 to 10,000
  /// @param candidates the origins of the pool
  /// @param paused if true, the segments are only counted, and their waiting restripes are dequeued
  public record EnqueueRestripes(
      @Nullable String after, int max, List<CandidateOrigin> candidates, boolean paused) {

    public EnqueueRestripes {
      candidates = List.copyOf(candidates);
    }
  }

  /// The number of tasks enqueued from one page. `nextAfter` is null on the last page.
  ///
  /// @param pending segments that can have their bucket's layout but do not have it yet
  public record RestripesEnqueued(long enqueued, long pending, @Nullable String nextAfter) {}

  /// Enqueues restripe tasks for the first pending transitions between each two storage classes, as
  /// far as they fit on the candidates.
  public record EnqueueTransitions(List<CandidateOrigin> candidates) {
    public EnqueueTransitions {
      candidates = List.copyOf(candidates);
    }
  }

  /// The result of [EnqueueTransitions].
  ///
  /// @param obsolete how many were dropped or have another target now, which made room for others
  /// @param blockedClasses the classes that cannot take some of them
  /// @param failures for each class into which a transition keeps failing, the reason
  public record TransitionsEnqueued(
      long enqueued, long obsolete, List<String> blockedClasses, Map<String, String> failures) {
    public static final TransitionsEnqueued NONE =
        new TransitionsEnqueued(0, 0, List.of(), Map.of());

    public TransitionsEnqueued {
      blockedClasses = List.copyOf(blockedClasses);
      failures = Map.copyOf(failures);
    }

    public TransitionsEnqueued plus(TransitionsEnqueued other) {
      var allFailures = new HashMap<>(other.failures);
      allFailures.putAll(failures);
      return new TransitionsEnqueued(
          enqueued + other.enqueued,
          obsolete + other.obsolete,
          Stream.concat(blockedClasses.stream(), other.blockedClasses.stream()).distinct().toList(),
          allFailures);
    }
  }

  /// Replaces a live segment by one with the same content, under the claim on the old segment's
  /// task. Idempotent by the new write id. Fails with CONFLICT (`what` is `session` or `claim`, or
  /// `storage-class` if it would go to a class in which it does not belong, or lacks a shard
  /// there).
  ///
  /// @param sessionId the session that wrote the new segment
  /// @param segment its ordinal and offset are taken from the old segment
  public record SwapSegment(
      String sessionId, long taskId, int attempt, String oldWriteId, Segment segment) {}

  /// `swapped` is false if the old segment was already deleted; the new shards are then orphans.
  public record SegmentSwapped(boolean swapped) {}

  private CatalogRestripeContract() {}
}
