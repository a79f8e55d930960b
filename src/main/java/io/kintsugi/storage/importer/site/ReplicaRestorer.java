package io.kintsugi.storage.importer.site;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.importer.ReplicaRestoreContract;
import io.kintsugi.contract.importer.ReplicaRestoreContract.CopyProgress;
import io.kintsugi.contract.importer.ReplicaRestoreContract.KeyOutcome;
import io.kintsugi.contract.importer.ReplicaRestoreContract.LatestRestore;
import io.kintsugi.contract.importer.ReplicaRestoreContract.LoanOffer;
import io.kintsugi.contract.importer.ReplicaRestoreContract.LoanReport;
import io.kintsugi.contract.importer.ReplicaRestoreContract.ReplicaRestore;
import io.kintsugi.contract.importer.ReplicaRestoreContract.RestoreOrder;
import io.kintsugi.contract.importer.ReplicaRestoreContract.SaveSiteRestore;
import io.kintsugi.contract.importer.ReplicaRestoreContract.StartReplicaRestore;
import io.kintsugi.contract.importer.ReplicaRestoreContract.StoredRestore;
import io.kintsugi.contract.importer.ReplicaRestoreContract.WantedRestore;
import io.kintsugi.contract.importer.ReplicationContract.GetSite;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.ListRestores;
import io.kintsugi.contract.retention.BucketRestoreContract.Restore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreEffect;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreState;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the state of a primary's restore from its replica.
///
/// The replica's [BucketLender] calls for the order and, when its copy is ready, offers a key. Each
/// offer starts a [RestoreCopy] from the last stored page. A copy that is interrupted, also by a
/// restart, simply gets the next offer.
final class ReplicaRestorer {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaRestorer.class);
  private static final Duration ANSWER_LIMIT = Duration.ofSeconds(50);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(5);

  private final LeaseTerm term;
  private final MessageBus bus;
  private final SourceConnector connector;
  private final SiteSupervisor site;
  private final KeyedSerialExecutor changes = new KeyedSerialExecutor();

  /// Completes when the replica has accepted the latest order, and fails if it has refused.
  private Promise<Void> answer = Promise.promise();

  private Instant lastReport;
  private @Nullable RestoreCopy copy;
  private @Nullable String interruption;

  ReplicaRestorer(LeaseTerm term, SourceConnector connector, SiteSupervisor site) {
    this.term = term;
    this.connector = connector;
    this.site = site;
    bus = term.bus();
    lastReport = term.monotonicNow();
  }

  void register() {
    bus.handle(ReplicaRestoreContract.START_REPLICA_RESTORE, this::start);
    bus.handle(ReplicaRestoreContract.GET_REPLICA_RESTORE, _ -> status());
    bus.handle(ReplicaRestoreContract.CANCEL_REPLICA_RESTORE, _ -> cancel());
    bus.handle(ReplicaRestoreContract.REPORT_LOAN, this::onReport);
    term.onEnd(this::stopCopy);
  }

  private Future<StoredRestore> load() {
    return bus.request(ReplicaRestoreContract.GET_SITE_RESTORE, new GetSite());
  }

  private static @Nullable ReplicaRestore runningIn(StoredRestore stored) {
    var restore = stored.own();
    return restore != null && restore.state() == RestoreState.RUNNING ? restore : null;
  }

  private Future<Void> save(ReplicaRestore restore) {
    var request = new SaveSiteRestore(new StoredRestore(restore, null), term.epoch());
    return bus.request(ReplicaRestoreContract.SAVE_SITE_RESTORE, request).mapEmpty();
  }

  /// Does nothing if the restore has ended meanwhile.
  private Future<Void> update(RestoreOrder order, UnaryOperator<ReplicaRestore> change) {
    return changes.submit(() ->
        load()
            .compose(stored -> {
              var running = runningIn(stored);
              return running != null && running.order().id().equals(order.id())
                  ? save(change.apply(running))
                  : Future.<Void>succeededFuture();
            }));
  }

  private Future<Void> end(RestoreOrder order, RestoreState state, @Nullable String reason) {
    LOG.info(
        "Restore from the replica ended bucket={} state={} reason=\"{}\"",
        order.request().bucket(),
        state.label(),
        reason == null ? "" : reason);
    return update(order, running -> new ReplicaRestore(order, state, running.progress(), reason));
  }

  private Future<LatestRestore> status() {
    return load()
        .map(stored -> {
          var running = runningIn(stored);
          if (running == null) {
            return new LatestRestore(stored.own());
          }
          var reason = isReplicaSilent() ? "The replica does not call." : interruption;
          return new LatestRestore(
              new ReplicaRestore(running.order(), running.state(), running.progress(), reason));
        });
  }

  private boolean isReplicaSilent() {
    return term.monotonicNow().isAfter(lastReport.plus(ANSWER_LIMIT));
  }

  private Future<LatestRestore> start(StartReplicaRestore request) {
    SiteInvitation.requireValid(request.replica(), List.of(request.bucket()));
    return site.status()
        .compose(_ -> changes.submit(() -> load().compose(stored -> place(request, stored))))
        .compose(this::awaitAnswer)
        .compose(_ -> status());
  }

  private Future<RestoreOrder> place(StartReplicaRestore request, StoredRestore stored) {
    var row = site.row();
    var running = runningIn(stored);
    if (row.role() != SiteRole.PRIMARY || row.peerId() == null) {
      throw KintsugiException.conflict(
          "Cannot restore from a replica: this site is not a primary that has one.");
    }
    if (running != null) {
      throw KintsugiException.conflict(
          "Bucket %s is being restored from the replica. Wait for that, or cancel it."
              .formatted(running.order().request().bucket()));
    }
    var name = request.bucket();
    if (!SiteFeedContract.isInScope(row.buckets(), name) || row.excluded().contains(name)) {
      throw KintsugiException.notFound("The replica has no copy of bucket " + name + ".");
    }
    return RestoreTarget.find(bus, name)
        .compose(found ->
            found.isEmpty() ? newOrderForDeleted(request) : newOrderFor(request, found.get()))
        .compose(order -> {
          answer = Promise.promise();
          interruption = null;
          return save(new ReplicaRestore(order, RestoreState.RUNNING, null, null)).map(order);
        });
  }

  private RestoreOrder newOrder(
      StartReplicaRestore request, @Nullable Long identity, @Nullable String unacceptedLoss) {
    var now = term.clock().instant().truncatedTo(ChronoUnit.MILLIS);
    return new RestoreOrder(UUID.randomUUID().toString(), request, identity, now, unacceptedLoss);
  }

  /// The replica knows nothing of a restore here. It could take its removals for the emptying, and
  /// bring back the damage that it has undone.
  private Future<RestoreOrder> newOrderForDeleted(StartReplicaRestore request) {
    return bus.request(BucketRestoreContract.LIST_RESTORES, new ListRestores(request.bucket()))
        .map(earlier -> {
          var latest = earlier.restores().stream().filter(ReplicaRestorer::hasRemoved).findFirst();
          if (request.to() == null && latest.isPresent()) {
            var problem =
                "is required, because the bucket was restored here at %s. Give a time between that and its emptying"
                    .formatted(latest.get().started().truncatedTo(ChronoUnit.SECONDS));
            throw KintsugiException.of(
                FailureCode.VALIDATION_ERROR, "to " + problem, "to", problem);
          }
          return newOrder(request, null, null);
        });
  }

  private static boolean hasRemoved(Restore restore) {
    return !restore.scope().dryRun()
        && Stream.of(RestoreEffect.REMOVED, RestoreEffect.CHANGED)
            .anyMatch(effect -> restore.counts().getOrDefault(effect.label(), 0L) > 0);
  }

  private Future<RestoreOrder> newOrderFor(StartReplicaRestore request, SiteBucket present) {
    if (request.to() == null) {
      var problem =
          "is required, because the bucket exists. If it was deleted and created again, give a time before it was emptied";
      throw KintsugiException.of(FailureCode.VALIDATION_ERROR, "to " + problem, "to", problem);
    }
    return bus.request(CatalogContract.GET_BUCKET, new GetBucket(present.name()))
        .map(bucket -> {
          long objects = bucket.usage().objects();
          if ("Enabled".equals(bucket.versioning())
              || objects == 0
              || request.accepted().contains(Risk.DATA_LOSS)) {
            return newOrder(request, present.identity(), null);
          }
          var loss =
              "Bucket %s has %s and keeps no versions. The restore %s what was written after %s. The present content can be brought back for at least seven days, and is then lost. To keep it, first turn versioning on."
                  .formatted(
                      bucket.name(),
                      countObjects(objects),
                      request.removeNewer() ? "replaces or removes" : "may replace",
                      request.to());
          return newOrder(request, present.identity(), loss);
        });
  }

  private static String countObjects(long count) {
    return count == 1 ? "1 object" : count + " objects";
  }

  /// A replica that is still catching up keeps the order, but one that is silent does not get it.
  private Future<Void> awaitAnswer(RestoreOrder order) {
    var pending = answer;
    var timer = term.after(ANSWER_LIMIT.plusSeconds(1), pending::tryComplete);
    return pending
        .future()
        .andThen(_ -> timer.cancel())
        .compose(_ -> {
          var reason = "The replica does not call. Check that it runs, and has this release.";
          return isReplicaSilent()
              ? end(order, RestoreState.FAILED, reason)
                  .compose(_ -> Future.<Void>failedFuture(KintsugiException.conflict(reason)))
              : Future.<Void>succeededFuture();
        });
  }

  private Future<LatestRestore> cancel() {
    return load()
        .compose(stored -> {
          var running = runningIn(stored);
          if (running == null) {
            throw KintsugiException.notFound("No restore from the replica is running.");
          }
          return cancel(running, null);
        })
        .compose(_ -> status());
  }

  private Future<Void> cancel(ReplicaRestore running, @Nullable String reason) {
    return end(running.order(), RestoreState.CANCELLED, reason)
        .compose(_ -> stopCopy())
        .onSuccess(_ -> answer.tryComplete());
  }

  /// Cancels a running restore before the site gives up its role. It would otherwise go on whenever
  /// the site is a primary again.
  Future<Void> abandon() {
    return load()
        .compose(stored -> {
          var running = runningIn(stored);
          return running == null
              ? Future.<Void>succeededFuture()
              : cancel(running, "This site has stopped being the primary.");
        });
  }

  private Future<Void> stopCopy() {
    return copy == null ? Future.succeededFuture() : copy.close();
  }

  private Future<WantedRestore> onReport(LoanReport report) {
    lastReport = term.monotonicNow();
    return changes
        .submit(this::load)
        .compose(stored -> {
          var running = runningIn(stored);
          if (running == null) {
            return Future.succeededFuture(new WantedRestore(null, false));
          }
          var order = running.order();
          if (order.id().equals(report.orderId())) {
            if (report.refusal() != null) {
              return refuse(order, toRefusal(report));
            }
            if (order.unacceptedLoss() != null && (report.begun() || report.offer() != null)) {
              return refuse(order, Risk.DATA_LOSS.refusal(order.unacceptedLoss()));
            }
            if (report.begun()) {
              answer.tryComplete();
            }
            if (report.offer() != null && copy == null) {
              startCopy(running, report.offer());
            }
          }
          return Future.succeededFuture(new WantedRestore(order, copy != null));
        });
  }

  private static KintsugiException toRefusal(LoanReport report) {
    var reason = "The replica says: " + UntrustedText.sanitize(requireNonNull(report.refusal()));
    return LabeledEnum.find(Risk.class, String.valueOf(report.risk()))
        .filter(risk -> risk == Risk.INCOMPLETE_COPY || risk == Risk.WIDER_ACCESS)
        .map(risk -> risk.refusal(reason))
        .orElseGet(() -> KintsugiException.conflict(reason));
  }

  private Future<WantedRestore> refuse(RestoreOrder order, KintsugiException refusal) {
    var pending = answer;
    var risk = refusal.detail(Risk.DETAIL_NAME);
    var advice = risk == null ? "" : " To go on, start again and accept the risk " + risk + ".";
    return end(order, RestoreState.FAILED, refusal.text() + advice)
        .compose(_ -> stopCopy())
        .onSuccess(_ -> pending.tryFail(refusal))
        .map(new WantedRestore(null, false));
  }

  private void startCopy(ReplicaRestore restore, LoanOffer offer) {
    var order = restore.order();
    var started = new RestoreCopy(term, connector, site.row(), order, offer);
    Function<CopyProgress, Future<Void>> checkpoint =
        progress -> {
          interruption = null;
          return update(
              order, _ -> new ReplicaRestore(order, RestoreState.RUNNING, progress, null));
        };
    copy = started;
    started
        .run(restore.progress(), checkpoint)
        .compose(done -> finish(order, done), cause -> onCopyFailed(order, started, cause))
        .eventually(started::close)
        .onComplete(_ -> copy = null);
  }

  private Future<Void> finish(RestoreOrder order, CopyProgress done) {
    long failed = done.count(KeyOutcome.FAILED);
    var reason =
        "%s could not be restored. Remove the causes, and start the restore again."
            .formatted(countObjects(failed));
    long unreadable = done.counts().getOrDefault(RestoreEffect.UNREADABLE.label(), 0L);
    if (unreadable > 0) {
      reason =
          "%sVersions with too few intact shards on the replica: %d. The bucket's history in its dashboard names them."
              .formatted(failed == 0 ? "" : reason + " ", unreadable);
    }
    return failed + unreadable == 0
        ? end(order, RestoreState.DONE, null)
        : end(order, RestoreState.FAILED, reason);
  }

  private Future<Void> onCopyFailed(RestoreOrder order, RestoreCopy failed, Throwable cause) {
    var reason = KintsugiException.from(cause).text();
    if (!failed.isWorthRepeating(cause)) {
      return end(order, RestoreState.FAILED, reason);
    }
    interruption = reason;
    return term.timer(RETRY_DELAY).mapEmpty();
  }
}
