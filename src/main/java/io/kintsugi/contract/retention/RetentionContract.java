package io.kintsugi.contract.retention;

import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// RPCs for expiry policies and sweeps. Each is handled by the feature that owns the data.
public final class RetentionContract {
  public static final String LEASE = "retention";

  public static final RpcMethod<GetRetentionPolicy, RetentionPolicy> GET_RETENTION_POLICY =
      new RpcMethod<>(
          "catalog.call.get-retention-policy.v1", GetRetentionPolicy.class, RetentionPolicy.class);
  public static final RpcMethod<ChangeRetentionPolicy, RetentionPolicy> CHANGE_RETENTION_POLICY =
      new RpcMethod<>(
          "catalog.call.change-retention-policy.v1",
          ChangeRetentionPolicy.class,
          RetentionPolicy.class);

  /// Changes a policy for a backup. What the rules that this adds remove is retained.
  public static final RpcMethod<ChangeRetentionPolicy, RetentionPolicy> RESTORE_RETENTION_POLICY =
      new RpcMethod<>(
          "catalog.call.restore-retention-policy.v1",
          ChangeRetentionPolicy.class,
          RetentionPolicy.class);

  /// Validates a change and returns the resulting policy without saving it.
  public static final RpcMethod<ChangeRetentionPolicy, RetentionPolicy> PREVIEW_RETENTION_POLICY =
      new RpcMethod<>(
          "catalog.call.preview-retention-policy.v1",
          ChangeRetentionPolicy.class,
          RetentionPolicy.class);

  public static final RpcMethod<ListRetentionBuckets, RetentionBuckets> LIST_RETENTION_BUCKETS =
      new RpcMethod<>(
          "catalog.call.list-retention-buckets.v1",
          ListRetentionBuckets.class,
          RetentionBuckets.class);
  public static final RpcMethod<ExpirePage, ExpiredPage> EXPIRE_PAGE =
      new RpcMethod<>("catalog.call.expire-page.v1", ExpirePage.class, ExpiredPage.class);

  /// A dry run of a page as it would be after [#CONFIRM_DATE]. It needs `dryRunRules`.
  public static final RpcMethod<ExpirePage, ExpiredPage> PREVIEW_PAGE_BY_DATE =
      new RpcMethod<>("catalog.call.preview-page-by-date.v1", ExpirePage.class, ExpiredPage.class);

  /// Only counts, because garbage collection deletes finished tasks.
  public static final RpcMethod<ExpireHistory, ExpiredHistory> COUNT_EXPIRED_TASKS =
      new RpcMethod<>(
          "catalog.call.count-expired-tasks.v1", ExpireHistory.class, ExpiredHistory.class);

  /// Aborts the multipart uploads of the REST API that have received no part for the given time.
  public static final RpcMethod<ExpireHistory, ExpiredHistory> EXPIRE_IDLE_UPLOADS =
      new RpcMethod<>(
          "catalog.call.expire-idle-uploads.v1", ExpireHistory.class, ExpiredHistory.class);

  public static final RpcMethod<AbandonedPage, ExpiredPage> EXPIRE_ABANDONED_PAGE =
      new RpcMethod<>(
          "catalog.call.expire-abandoned-page.v1", AbandonedPage.class, ExpiredPage.class);

  public static final RpcMethod<ExpireHistory, ExpiredHistory> EXPIRE_ALERTS =
      new RpcMethod<>("alert.call.expire-alerts.v1", ExpireHistory.class, ExpiredHistory.class);
  public static final RpcMethod<ExpireHistory, ExpiredHistory> EXPIRE_AUDIT =
      new RpcMethod<>("access.call.expire-audit.v1", ExpireHistory.class, ExpiredHistory.class);

  /// Reports what a sweep would delete after a change, without saving or deleting anything.
  public static final RpcMethod<ChangeRetentionPolicy, SweepReport> DRY_RUN =
      new RpcMethod<>("retention.call.dry-run.v1", ChangeRetentionPolicy.class, SweepReport.class);

  /// Makes the date the trusted time. Refused unless the risk `date-jump` is accepted.
  public static final RpcMethod<ConfirmDate, ClockVerdict> CONFIRM_DATE =
      new RpcMethod<>("retention.call.confirm-date.v1", ConfirmDate.class, ClockVerdict.class);

  /// Starts a sweep unless one is running.
  public static final RpcMethod<SweepRequest, SweepReport> START_SWEEP =
      new RpcMethod<>("retention.call.start-sweep.v1", SweepRequest.class, SweepReport.class)
          .singleton();

  public static final RpcMethod<SweepRequest, SweepReport> GET_SWEEP =
      new RpcMethod<>("retention.call.get-sweep.v1", SweepRequest.class, SweepReport.class)
          .singleton();
  public static final RpcMethod<SweepRequest, SweepReport> CANCEL_SWEEP =
      new RpcMethod<>("retention.call.cancel-sweep.v1", SweepRequest.class, SweepReport.class)
          .singleton();

  /// Starts a sweep that also aborts the abandoned uploads, or only reports them.
  public static final RpcMethod<AbortUploads, SweepReport> ABORT_UPLOADS =
      new RpcMethod<>("retention.call.abort-uploads.v1", AbortUploads.class, SweepReport.class)
          .singleton();

  /// The abandoned uploads that a sweep has left.
  public static final Topic<ExpiryTotal> ABANDONED_UPLOADS_COUNTED =
      new Topic<>("retention.event.abandoned-uploads-counted.v1", ExpiryTotal.class);

  public record ConfirmDate(AcceptedRisks accepted) {}

  public record AbortUploads(boolean dryRun) {}

  /// Examines one page of the open uploads, and aborts those without a new part for a week.
  public record AbandonedPage(@Nullable SweepCursor after, boolean dryRun) {}

  /// Selects a bucket's own policy, or the global one if `bucket` is null.
  public record GetRetentionPolicy(@Nullable String bucket) {}

  /// Changes a bucket's policy, or the global one if `bucket` is null. Null fields keep their
  /// values.
  ///
  /// @param document the source of `rules`. Other rules without one discard the stored document.
  /// @param author null for rules that are copied from elsewhere. Their transitions are not
  ///   refused, but move data only to classes that need no approval.
  public record ChangeRetentionPolicy(
      @Nullable String bucket,
      @Nullable Long expectedVersion,
      @Nullable List<RetentionRule> rules,
      @Nullable Long tasksMillis,
      @Nullable Long alertsMillis,
      @Nullable Long auditMillis,
      @Nullable Long metricsMillis,
      @Nullable LifecycleDocument document,
      @Nullable RuleAuthor author) {
    public ChangeRetentionPolicy {
      rules = rules == null ? null : List.copyOf(rules);
    }

    public ChangeRetentionPolicy(
        @Nullable String bucket,
        @Nullable Long expectedVersion,
        @Nullable List<RetentionRule> rules,
        @Nullable Long tasksMillis,
        @Nullable Long alertsMillis,
        @Nullable Long auditMillis,
        @Nullable Long metricsMillis,
        @Nullable LifecycleDocument document) {
      this(
          bucket,
          expectedVersion,
          rules,
          tasksMillis,
          alertsMillis,
          auditMillis,
          metricsMillis,
          document,
          null);
    }

    public ChangeRetentionPolicy withRules(
        List<RetentionRule> newRules, @Nullable RuleAuthor newAuthor) {
      return new ChangeRetentionPolicy(
          bucket,
          expectedVersion,
          newRules,
          tasksMillis,
          alertsMillis,
          auditMillis,
          metricsMillis,
          document,
          newAuthor);
    }

    /// Returns the change that leaves a policy as it is.
    public static ChangeRetentionPolicy none(@Nullable String bucket) {
      return new ChangeRetentionPolicy(bucket, null, null, null, null, null, null, null);
    }

    public static ChangeRetentionPolicy ofBucket(String bucket, List<RetentionRule> rules) {
      return ofBucket(bucket, rules, null);
    }

    public static ChangeRetentionPolicy ofBucket(
        String bucket, List<RetentionRule> rules, @Nullable LifecycleDocument document) {
      return new ChangeRetentionPolicy(bucket, null, rules, null, null, null, null, document);
    }
  }

  public record ListRetentionBuckets() {}

  /// All buckets, by whether they have rules of their own.
  public record RetentionBuckets(List<String> withOwnRules, List<String> withGlobalRules) {
    public RetentionBuckets {
      withOwnRules = List.copyOf(withOwnRules);
      withGlobalRules = List.copyOf(withGlobalRules);
    }
  }

  /// The parts of a bucket, in the order in which they are swept. Noncurrent versions come first,
  /// so that the same sweep removes the delete markers that they leave behind.
  public enum SweepPhase {
    NONCURRENT,
    CURRENT,
    UPLOADS
  }

  /// The last row of the previous page.
  ///
  /// @param position orders the rows of one key; opaque to the caller
  public record SweepCursor(String key, String position) {}

  /// Examines one page of a bucket and deletes what has expired, in one transaction.
  ///
  /// @param epoch the epoch of the [#LEASE]; ignored in a dry run
  /// @param dryRunRules if not null, these rules are used and nothing is deleted
  public record ExpirePage(
      String bucket,
      SweepPhase phase,
      @Nullable SweepCursor after,
      long epoch,
      @Nullable List<RetentionRule> dryRunRules) {
    public ExpirePage {
      dryRunRules = dryRunRules == null ? null : List.copyOf(dryRunRules);
    }
  }

  /// The result of [ExpirePage].
  ///
  /// @param next null after the last page
  public record ExpiredPage(int examined, List<ExpiredItem> items, @Nullable SweepCursor next) {
    public ExpiredPage {
      items = List.copyOf(items);
    }
  }

  /// An expired version or upload, and the id of the rule that selected it.
  public record ExpiredItem(
      ExpiryKind kind, String bucket, String key, String id, long sizeBytes, String rule) {}

  /// Deletes history that is older than `ageMillis`, or only counts it.
  public record ExpireHistory(long ageMillis, boolean dryRun) {
    /// More may remain after a call that has deleted this many entries.
    public static final int BATCH_SIZE = 5_000;
  }

  public record ExpiredHistory(long count) {}

  public record SweepRequest() {}

  public record ExpiryTotal(ExpiryKind kind, long count, long sizeBytes) {}

  /// The state of a sweep. Only a dry run can be `TRUNCATED`, by its time limit.
  public enum SweepState {
    IDLE,
    RUNNING,
    COMPLETED,
    TRUNCATED,
    CANCELLED,
    FAILED
  }

  /// The progress or result of a sweep or dry run.
  ///
  /// @param examples the first items that a dry run found
  /// @param moves the data that transitions have given another class
  /// @param warnings the first reasons for which transitions have moved nothing
  /// @param error the first failure
  public record SweepReport(
      SweepState state,
      @Nullable Instant started,
      @Nullable Instant ended,
      int bucketsDone,
      int bucketsTotal,
      long examined,
      List<ExpiryTotal> totals,
      List<ExpiredItem> examples,
      List<ClassMove> moves,
      List<String> warnings,
      @Nullable String error) {
    public SweepReport {
      totals = List.copyOf(totals);
      examples = List.copyOf(examples);
      moves = List.copyOf(moves);
      warnings = List.copyOf(warnings);
    }
  }

  private RetentionContract() {}
}
