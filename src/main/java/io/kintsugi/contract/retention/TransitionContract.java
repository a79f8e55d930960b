package io.kintsugi.contract.retention;

import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs that decide which data gets another storage class. Restripes then move it.
public final class TransitionContract {
  /// Lists the buckets whose rules have transitions, or had some at the last sweep.
  public static final RpcMethod<ListTransitionBuckets, TransitionBuckets> LIST_TRANSITION_BUCKETS =
      new RpcMethod<>(
          "catalog.call.list-transition-buckets.v1",
          ListTransitionBuckets.class,
          TransitionBuckets.class);

  /// Evaluates one page of the data that has changed or is due, and assigns the classes.
  public static final RpcMethod<ApplyTransitions, TransitionPage> APPLY_TRANSITIONS =
      new RpcMethod<>(
          "catalog.call.apply-transitions.v1", ApplyTransitions.class, TransitionPage.class);

  /// Evaluates one page of a bucket under other rules, as if their risks were accepted.
  public static final RpcMethod<PreviewTransitions, TransitionPage> PREVIEW_TRANSITIONS =
      new RpcMethod<>(
          "catalog.call.preview-transitions.v1", PreviewTransitions.class, TransitionPage.class);

  /// Tells which transitions would move nothing after a change, which may be empty.
  public static final RpcMethod<ChangeRetentionPolicy, TransitionWarnings> CHECK_TRANSITIONS =
      new RpcMethod<>(
          "catalog.call.check-transitions.v1",
          ChangeRetentionPolicy.class,
          TransitionWarnings.class);

  /// Reports the data that would follow a bucket to another class.
  public static final RpcMethod<PreviewBucketClass, BucketMoves> PREVIEW_BUCKET_CLASS =
      new RpcMethod<>(
          "catalog.call.preview-bucket-class.v1", PreviewBucketClass.class, BucketMoves.class);

  public record ListTransitionBuckets() {}

  /// A bucket to sweep.
  ///
  /// @param lastChange the sweep leaves later changes to the next one, so that it ends
  public record TransitionBucket(int id, String label, long lastChange) {}

  public record TransitionBuckets(List<TransitionBucket> buckets) {
    public TransitionBuckets {
      buckets = List.copyOf(buckets);
    }
  }

  /// Continues the work on a bucket.
  ///
  /// @param epoch the epoch of the [RetentionContract#LEASE]
  public record ApplyTransitions(TransitionBucket bucket, long epoch) {}

  public record PreviewTransitions(
      String bucket, RetentionPolicy policy, SweepPhase phase, @Nullable SweepCursor after) {}

  /// The result of one page.
  ///
  /// @param more whether the bucket needs another call
  /// @param next where a preview continues
  public record TransitionPage(
      int examined,
      List<ClassMove> moves,
      List<String> warnings,
      boolean more,
      @Nullable SweepCursor next) {
    public TransitionPage {
      moves = List.copyOf(moves);
      warnings = List.copyOf(warnings);
    }
  }

  public record TransitionWarnings(List<String> warnings) {
    public TransitionWarnings {
      warnings = List.copyOf(warnings);
    }
  }

  public record PreviewBucketClass(String bucket, String storageClass) {}

  /// What a change of a bucket's class moves.
  ///
  /// @param sampled whether the figures are projected from a sample
  public record BucketMoves(List<ClassMove> moves, boolean sampled) {
    public BucketMoves {
      moves = List.copyOf(moves);
    }
  }

  private TransitionContract() {}
}
