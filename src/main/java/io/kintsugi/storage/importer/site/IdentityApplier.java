package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.access.SiteAccessContract.SuspendIdentities;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Copies the primary's users, groups, keys and policies, and limits how often they may change.
///
/// Rights name buckets, so the buckets are checked before the identities are applied. A key for the
/// primary's new bucket must not open the former one of that name here.
final class IdentityApplier {
  /// Each change of an identity grows the journal and the audit log, so it costs this much time.
  private static final Duration IDENTITY_COST = Duration.ofSeconds(10);

  private static final Duration IDENTITY_CREDIT = IDENTITY_COST.multipliedBy(50_000);

  private final ReplicaContext replica;
  private final BucketApplier buckets;

  /// An earlier set must not be applied after a later one.
  private final KeyedSerialExecutor copies = new KeyedSerialExecutor();

  /// The last copy, unless the feed has reported a change since.
  private @Nullable Future<?> current;

  private List<String> notes = List.of();
  private Instant paidUntil = Instant.MIN;

  IdentityApplier(ReplicaContext replica, BucketApplier buckets) {
    this.buckets = buckets;
    this.replica = replica;
  }

  /// Explains the first few identities that the last call did not copy.
  List<String> notes() {
    return notes;
  }

  /// Makes the next call copy the identities again.
  void forget() {
    current = null;
  }

  /// Does nothing unless both sites have chosen to replicate identities.
  Future<?> apply() {
    if (current != null && current.failed()) {
      forget();
    }
    return start();
  }

  /// Waits until the changes that the feed has reported are applied, or the identities suspended.
  Future<?> awaitApplied() {
    return start()
        .mapEmpty()
        .recover(cause -> mayPass(cause) ? Future.failedFuture(cause) : Future.succeededFuture());
  }

  private Future<?> start() {
    if (!replica.link.identities()) {
      return Future.succeededFuture();
    }
    if (current == null || (current.failed() && mayPass(current.cause()))) {
      current = copies.submit(() -> replica.run(this::copy).recover(this::suspend));
    }
    return current;
  }

  /// A primary that is away, or no longer accepts this site, has revoked nothing.
  private static boolean mayPass(Throwable cause) {
    var failure = KintsugiException.from(cause);
    var problem = failure.detail(SiteProblemCode.DETAIL);
    return problem == null
        ? ImportFailures.issueOf(failure) == null && !failure.is(FailureCode.CONFLICT)
        : !problem.equals(SiteProblemCode.FAILED.label())
            && !problem.equals(SiteProblemCode.INVALID_RESPONSE.label());
  }

  private Future<Void> suspend(Throwable cause) {
    return mayPass(cause)
        ? Future.failedFuture(cause)
        : replica
            .copy
            .request(SiteAccessContract.SUSPEND_IDENTITIES, new SuspendIdentities())
            .compose(_ -> Future.failedFuture(cause));
  }

  private Future<Void> copy() {
    var now = replica.term.monotonicNow();
    if (paidUntil.isAfter(now.plus(IDENTITY_CREDIT))) {
      throw ImportFailures.issue(
          ImportIssueCode.REFUSED,
          "The primary changes identities too often. If that is intended, pause and resume.");
    }
    var from = Collections.max(List.of(now, paidUntil));
    return replica
        .client
        .identities()
        .compose(set -> buckets.applyAccessRules().map(set))
        .compose(set -> replica.copy.request(SiteAccessContract.APPLY_IDENTITIES, set))
        .onSuccess(applied -> {
          notes = applied.notes();
          paidUntil = from.plus(IDENTITY_COST.multipliedBy(applied.changes()));
        })
        .mapEmpty();
  }
}
