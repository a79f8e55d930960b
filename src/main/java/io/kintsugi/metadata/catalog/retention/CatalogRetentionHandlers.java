package io.kintsugi.metadata.catalog.retention;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_ASYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;

import io.kintsugi.common.throttle.TenantTaskQueue;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.retention.OverflowContract;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.TransitionContract;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.vertx.core.Future;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Registers the methods for retention policies and expiry.
public final class CatalogRetentionHandlers {
  private CatalogRetentionHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher, CatalogDatabases databases, CounterUpdater counters) {
    var env = dispatcher.env();
    var queue = new TenantTaskQueue(env);
    var policies = new RetentionPolicyRepository(databases.general(), env);
    var idleUploads = new IdleUploadExpirer(databases.general());
    var expirer =
        new ObjectExpirer(
            databases.general(), env, tx -> TrustedTime.load(tx, env.clock().instant()));
    var byDate =
        new ObjectExpirer(
            databases.general(),
            env,
            _ -> Future.succeededFuture(TrustedTime.confirmed(env.clock().instant())));
    dispatcher.handle(
        RetentionContract.GET_RETENTION_POLICY,
        CHECK_FENCE,
        request -> inTurn(env, queue, request.bucket(), () -> policies.get(request)));
    dispatcher.handle(
        RetentionContract.PREVIEW_RETENTION_POLICY,
        CHECK_FENCE,
        request -> inTurn(env, queue, request.bucket(), () -> policies.preview(request)));
    dispatcher.handle(
        RetentionContract.LIST_RETENTION_BUCKETS, CHECK_FENCE, _ -> policies.listBuckets());
    dispatcher.handle(
        RetentionContract.EXPIRE_PAGE,
        CHECK_FENCE,
        request ->
            (request.dryRunRules() == null
                    ? expirer.expire(request)
                    : inTurn(env, queue, request.bucket(), () -> expirer.expire(request)))
                .andThen(_ -> dispatcher.changeLog().announceEvents())
                .compose(page ->
                    page.items().isEmpty() || request.dryRunRules() != null
                        ? Future.succeededFuture(page)
                        : dispatcher.changeLog().awaitJournal(page)));
    dispatcher.handle(
        RetentionContract.EXPIRE_IDLE_UPLOADS,
        CHECK_FENCE,
        request ->
            idleUploads
                .expire(request)
                .compose(expired ->
                    expired.count() == 0
                        ? Future.succeededFuture(expired)
                        : dispatcher.changeLog().awaitJournal(expired)));
    dispatcher.handle(
        RetentionContract.EXPIRE_ABANDONED_PAGE,
        CHECK_FENCE,
        request ->
            idleUploads
                .expireAbandoned(request)
                .compose(page ->
                    page.items().isEmpty() || request.dryRun()
                        ? Future.succeededFuture(page)
                        : dispatcher.changeLog().awaitJournal(page)));
    dispatcher.handle(
        RetentionContract.PREVIEW_PAGE_BY_DATE,
        CHECK_FENCE,
        request ->
            request.dryRunRules() == null
                ? Future.failedFuture(KintsugiException.invalid("A preview needs rules"))
                : byDate.expire(request));
    dispatcher.handle(
        RetentionContract.CHANGE_RETENTION_POLICY,
        JOURNAL_SYNC,
        limited(dispatcher, queue, policies::change));
    dispatcher.handle(
        RetentionContract.RESTORE_RETENTION_POLICY,
        JOURNAL_SYNC,
        limited(dispatcher, queue, policies::restore));
    dispatcher.handle(
        TransitionContract.CHECK_TRANSITIONS,
        CHECK_FENCE,
        request -> inTurn(env, queue, request.bucket(), () -> policies.checkTransitions(request)));
    registerMoves(dispatcher, databases, counters, queue);
  }

  private static void registerMoves(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      CounterUpdater counters,
      TenantTaskQueue queue) {
    var env = dispatcher.env();
    var transitions = new TransitionRepository(databases.general(), env);
    var overflow = new OverflowRepository(databases.general(), counters);
    // The counters pass on the changes, which should include the latest writes.
    dispatcher.handle(
        TransitionContract.LIST_TRANSITION_BUCKETS,
        CHECK_FENCE,
        request -> counters.keepPace(request).compose(_ -> transitions.listBuckets()));
    dispatcher.handle(
        TransitionContract.APPLY_TRANSITIONS,
        JOURNAL_ASYNC,
        request ->
            transitions
                .apply(request)
                .compose(page ->
                    page.moves().isEmpty()
                        ? Future.succeededFuture(page)
                        : counters.keepPace(page)));
    dispatcher.handle(
        TransitionContract.PREVIEW_TRANSITIONS,
        CHECK_FENCE,
        request -> inTurn(env, queue, request.bucket(), () -> transitions.preview(request)));
    dispatcher.handle(
        TransitionContract.PREVIEW_BUCKET_CLASS,
        CHECK_FENCE,
        request -> counters.readCurrent(tx -> BucketClassPreview.run(tx, request)));
    dispatcher.handle(OverflowContract.MEASURE_OUTFLOW, CHECK_FENCE, overflow::measure);
    dispatcher.handle(OverflowContract.ASSIGN_OLDEST, JOURNAL_ASYNC, overflow::assignOldest);
  }

  /// Subjects the changes of a bucket's policy to its owner's rate and turn.
  private static Function<ChangeRetentionPolicy, Future<RetentionPolicy>> limited(
      CatalogDispatcher dispatcher,
      TenantTaskQueue queue,
      Function<ChangeRetentionPolicy, Future<RetentionPolicy>> save) {
    var env = dispatcher.env();
    return dispatcher
        .metadataRate()
        .byBucket(
            ChangeRetentionPolicy::bucket,
            request ->
                request.bucket() == null
                    ? save.apply(request)
                    : dispatcher.invalidateDocuments(
                        request.bucket(),
                        inTurn(env, queue, request.bucket(), () -> save.apply(request))));
  }

  /// Keeps the requests for one owner's rules, which can be large, to one database connection.
  private static <T> Future<T> inTurn(
      RuntimeEnvironment env,
      TenantTaskQueue queue,
      @Nullable String bucket,
      Supplier<Future<T>> work) {
    return bucket == null
        ? work.get()
        : env.bus()
            .request(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(bucket))
            .compose(stored -> queue.run(stored.owner(), work));
  }
}
