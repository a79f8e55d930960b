package io.kintsugi.storage.importer.site;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.importer.ReplicaRestoreContract;
import io.kintsugi.contract.importer.ReplicaRestoreContract.BucketLoan;
import io.kintsugi.contract.importer.ReplicaRestoreContract.LoanOffer;
import io.kintsugi.contract.importer.ReplicaRestoreContract.LoanReport;
import io.kintsugi.contract.importer.ReplicaRestoreContract.RestoreOrder;
import io.kintsugi.contract.importer.ReplicaRestoreContract.SaveSiteRestore;
import io.kintsugi.contract.importer.ReplicaRestoreContract.StoredRestore;
import io.kintsugi.contract.importer.ReplicaRestoreContract.WantedRestore;
import io.kintsugi.contract.importer.ReplicationContract.GetSite;
import io.kintsugi.contract.importer.ReplicationContract.SiteProgress;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.SiteBacklogContract;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.AddBacklog;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.FindGap;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.ListReplicaBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.ListSiteNames;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.Activity;
import io.kintsugi.contract.retention.BucketRestoreContract.GetActivity;
import io.kintsugi.contract.retention.BucketRestoreContract.ListRestores;
import io.kintsugi.contract.retention.BucketRestoreContract.NewRestore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreId;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreState;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Does a replica's part when its primary restores a bucket from it.
///
/// The primary cannot call its replica, so the replica asks for orders, also while it is paused.
/// For an order it catches up, pauses the bucket, restores it like an operator would, and issues a
/// key that reads it. When the order is gone, it revokes the key and follows the bucket again. Each
/// round takes one step from the stored [BucketLoan], so a restart repeats at most that step.
final class BucketLender {
  private static final Logger LOG = LoggerFactory.getLogger(BucketLender.class);
  private static final Duration IDLE_DELAY = Duration.ofSeconds(5);
  private static final Duration BUSY_DELAY = Duration.ofMillis(500);
  private static final Duration FAILURE_DELAY = Duration.ofSeconds(15);

  /// How long a replica that reports a problem gets to catch up all the same.
  private static final Duration CATCH_UP_GRACE = Duration.ofSeconds(10);

  private final LeaseTerm term;
  private final MessageBus bus;
  private final SiteSupervisor site;
  private final SiteCoordinator coordinator;
  private LoanReport report = LoanReport.NONE;
  private Instant orderSeen = Instant.EPOCH;

  /// A time of this site's clock after the order. It is taken while the replica knows how far it is
  /// complete, so that no time from before a step back of the clock can pass for a later one.
  private @Nullable Instant afterOrder;

  BucketLender(LeaseTerm term, SiteSupervisor site, SiteCoordinator coordinator) {
    this.term = term;
    this.site = site;
    this.coordinator = coordinator;
    bus = term.bus();
  }

  void start() {
    term.after(IDLE_DELAY, this::runRound);
  }

  private void runRound() {
    if (site.row().role() != SiteRole.REPLICA) {
      site.setLentBucket(null);
      start();
      return;
    }
    Future.succeededFuture()
        .compose(_ -> coordinator.call(site.secrets().primary(), client -> client.restore(report)))
        .compose(wanted ->
            bus.request(ReplicaRestoreContract.GET_SITE_RESTORE, new GetSite())
                .compose(stored -> advance(wanted, stored.loan())))
        .map(next -> {
          report = next;
          return next.orderId() == null ? IDLE_DELAY : BUSY_DELAY;
        })
        .otherwise(cause -> {
          LOG.debug("No order to restore cause=\"{}\"", KintsugiException.from(cause).text());
          return report.orderId() == null ? FAILURE_DELAY : IDLE_DELAY;
        })
        .onSuccess(delay -> term.after(delay, this::runRound));
  }

  private Future<LoanReport> advance(WantedRestore wanted, @Nullable BucketLoan loan) {
    var order = wanted.order();
    if (loan != null && (order == null || !order.id().equals(loan.orderId()))) {
      return release(loan).compose(_ -> advance(wanted, null));
    }
    if (order == null) {
      return Future.succeededFuture(LoanReport.NONE);
    }
    if (!order.id().equals(report.orderId())) {
      orderSeen = term.monotonicNow();
      afterOrder = null;
    }
    return Future.succeededFuture()
        .compose(_ -> {
          if (loan == null) {
            return admit(order);
          }
          return loan.restoreId() == null
              ? restore(order, loan)
              : offer(order, loan, wanted.connected());
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (RetryPolicy.isRetryable(failure) || failure.is(FailureReason.LEASE)) {
            return Future.failedFuture(cause);
          }
          var risk = failure.detail(Risk.DETAIL_NAME);
          return Future.succeededFuture(
              new LoanReport(order.id(), false, null, failure.text(), risk));
        });
  }

  private static LoanReport pending(RestoreOrder order, boolean begun) {
    return new LoanReport(order.id(), begun, null, null, null);
  }

  private Future<LoanReport> admit(RestoreOrder order) {
    var bucket = order.request().bucket();
    return site.progress()
        .compose(progress -> {
          if (!isReady(order, progress)) {
            return Future.succeededFuture(pending(order, false));
          }
          var loan = new BucketLoan(order.id(), bucket, !isPaused(bucket), null);
          return requireOriginal(order)
              .compose(_ -> requireNoGap(order).mapEmpty())
              .compose(_ ->
                  order.unacceptedLoss() == null
                      ? save(loan).map(pending(order, false))
                      : Future.succeededFuture(pending(order, true)));
        });
  }

  /// Only a replica that has all changes up to the order knows the restrictions that the restored
  /// objects must keep.
  private boolean isReady(RestoreOrder order, SiteProgress progress) {
    var upTo = progress.completeUpTo();
    if (upTo == null) {
      afterOrder = null;
    } else if (afterOrder == null) {
      afterOrder = term.clock().instant();
    } else if (!upTo.isBefore(afterOrder)) {
      return true;
    }
    var problem = progress.problem();
    boolean paused = site.row().paused() || isPaused(order.request().bucket());
    if (problem == null
        || (!paused && term.monotonicNow().isBefore(orderSeen.plus(CATCH_UP_GRACE)))) {
      return false;
    }

    var since = upTo == null ? "its start" : upTo.truncatedTo(ChronoUnit.SECONDS).toString();
    var accepted = order.request().accepted();
    accepted.require(
        Risk.INCOMPLETE_COPY,
        "It may lack what was written since %s, and cannot bring that back. %s"
            .formatted(since, problem.message()));
    accepted.require(
        Risk.WIDER_ACCESS,
        "It may lack the ACLs, tags and policies that were set since %s, so objects may return without those restrictions."
            .formatted(since));
    return true;
  }

  /// A key that could not be copied holds the replica back only until the primary deletes it.
  private Future<?> requireNoGap(RestoreOrder order) {
    var request = order.request();
    var to = request.to();
    Future<FindGap> period =
        to == null
            ? findHistory(request.bucket(), null)
                .map(history ->
                    new FindGap(request.bucket(), history.earliest(), term.clock().instant()))
            : Future.succeededFuture(new FindGap(request.bucket(), to, to));
    return period
        .compose(search -> bus.request(SiteBacklogContract.FIND_GAP, search))
        .map(gap -> {
          if (gap.since() != null && gap.until() != null) {
            request
                .accepted()
                .require(
                    Risk.INCOMPLETE_COPY,
                    "Between %s and %s it could not copy some objects of the bucket, such as those with SSE-C. They would be missing, or return with earlier content."
                        .formatted(
                            gap.since().truncatedTo(ChronoUnit.SECONDS),
                            gap.until().truncatedTo(ChronoUnit.SECONDS)));
          }
          return gap;
        });
  }

  /// A name can have stood for several buckets, and for one of this site's own. The time selects
  /// one, which is lent only if the primary has that one or none.
  private Future<?> requireOriginal(RestoreOrder order) {
    var bucket = order.request().bucket();
    var to = order.request().to();
    return bus.request(SiteBucketContract.LIST_SITE_NAMES, new ListSiteNames(List.of(bucket)))
        .compose(names -> {
          if (!names.replicas().contains(bucket)) {
            throw KintsugiException.notFound("It has no copy of bucket " + bucket + ".");
          }
          return bus.request(
              SiteBucketContract.LIST_REPLICA_BUCKETS, new ListReplicaBuckets(bucket));
        })
        .map(live -> Optional.ofNullable(live.identities().get(bucket)))
        .compose(live -> {
          if (order.identity() != null && !live.equals(Optional.of(order.identity()))) {
            throw nameReused(bucket);
          }
          // A restore without a time would return everything that was ever deleted in a live
          // bucket.
          if (to == null && live.isPresent()) {
            throw KintsugiException.invalid(
                "It still has bucket %s, and so cannot tell when it was emptied. Choose a time."
                    .formatted(bucket));
          }
          return findHistory(bucket, null)
              .compose(latest ->
                  to == null || !to.isBefore(latest.earliest())
                      ? Future.<Void>succeededFuture()
                      : requireEarlierBucket(bucket, to, latest, live.isEmpty()));
        });
  }

  private Future<Void> requireEarlierBucket(
      String bucket, Instant to, Activity latest, boolean nameIsFree) {
    return findHistory(bucket, to)
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.INVALID_REQUEST)
                    ? KintsugiException.invalid(
                        "Its history of %s begins at %s. Choose a later time, or for an earlier bucket of that name, a time before that one was emptied."
                            .formatted(bucket, latest.earliest()))
                    : cause))
        .compose(
            _ -> nameIsFree ? Future.succeededFuture() : Future.failedFuture(nameReused(bucket)));
  }

  private Future<Activity> findHistory(String bucket, @Nullable Instant at) {
    return bus.request(BucketRestoreContract.GET_ACTIVITY, new GetActivity(bucket, at, null, null));
  }

  /// The present bucket may have other users, and lacks the earlier one's restrictions.
  private static KintsugiException nameReused(String bucket) {
    return KintsugiException.conflict(
        "It retains an earlier bucket named %1$s, which cannot return into the present one. Stop what creates the bucket, move any new objects out, and delete it on the primary (`kintsugi buckets remove %1$s`). Then repeat this restore."
            .formatted(bucket));
  }

  private Future<LoanReport> restore(RestoreOrder order, BucketLoan loan) {
    var request = order.request();
    var scope =
        new RestoreScope(request.to(), List.of(), List.of(), null, request.removeNewer(), false);
    return coordinator
        .setBucketPaused(loan.bucket(), true)
        .compose(
            _ -> bus.request(BucketRestoreContract.LIST_RESTORES, new ListRestores(loan.bucket())))
        .compose(earlier -> {
          // This one may have been started just before a crash.
          if (earlier.restores().stream().anyMatch(each -> each.state() == RestoreState.RUNNING)) {
            return Future.succeededFuture(pending(order, false));
          }
          var restore = new NewRestore(loan.bucket(), null, scope, request.accepted());
          return bus.request(BucketRestoreContract.START_RESTORE, restore)
              .map(started -> started.id().id())
              .onSuccess(
                  id -> LOG.info("Restoring for the primary bucket={} id={}", loan.bucket(), id))
              .compose(id -> save(new BucketLoan(order.id(), loan.bucket(), loan.resumes(), id)))
              .map(pending(order, true));
        });
  }

  private Future<LoanReport> offer(RestoreOrder order, BucketLoan loan, boolean connected) {
    if (!isPaused(loan.bucket())) {
      throw KintsugiException.conflict("Its operator has resumed the bucket.");
    }
    var id = new RestoreId(loan.bucket(), requireNonNull(loan.restoreId()));
    return bus.request(BucketRestoreContract.GET_RESTORE, id)
        .compose(restore -> {
          if (restore.state() == RestoreState.FAILED || restore.state() == RestoreState.CANCELLED) {
            throw KintsugiException.conflict(
                restore.error() == null ? "Its operator has cancelled it." : restore.error());
          }
          if (restore.state() == RestoreState.RUNNING || connected) {
            return Future.succeededFuture(pending(order, true));
          }
          site.setLentBucket(loan.bucket());
          return coordinator
              .inviteToRead(loan.bucket(), order.request().replica())
              .map(invitation ->
                  new LoanOffer(
                      invitation, restore.complete(), restore.scope().to(), restore.counts()))
              .map(offer -> new LoanReport(order.id(), true, offer, null, null));
        });
  }

  /// The comparison finds what was restored here and did not reach the primary.
  private Future<?> release(BucketLoan loan) {
    var bucket = loan.bucket();
    var restoreId = loan.restoreId();
    var comparison =
        BacklogItem.ofBucket(
            BacklogLane.COMPARISON, bucket, term.clock().instant(), AbsenceRule.SPARE);
    var compare = AddBacklog.of(List.of(comparison), List.of(bucket), term.epoch());
    site.setLentBucket(null);
    Future<?> stopped =
        restoreId == null
            ? Future.succeededFuture()
            : bus.request(BucketRestoreContract.CANCEL_RESTORE, new RestoreId(bucket, restoreId))
                .otherwiseEmpty()
                .compose(_ -> coordinator.revokeKey())
                .compose(_ -> bus.request(SiteBacklogContract.ADD_BACKLOG, compare));
    return stopped
        .compose(_ -> coordinator.setBucketPaused(bucket, !loan.resumes() && isPaused(bucket)))
        .compose(_ -> save(null));
  }

  private boolean isPaused(String bucket) {
    return site.row().pausedBuckets().contains(bucket);
  }

  private Future<Void> save(@Nullable BucketLoan loan) {
    var request = new SaveSiteRestore(new StoredRestore(null, loan), term.epoch());
    return bus.request(ReplicaRestoreContract.SAVE_SITE_RESTORE, request).mapEmpty();
  }
}
