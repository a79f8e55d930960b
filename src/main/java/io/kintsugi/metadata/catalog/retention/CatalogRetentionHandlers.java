package io.kintsugi.metadata.catalog.retention;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;

import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.vertx.core.Future;

/// Registers the methods for retention policies and expiry.
public final class CatalogRetentionHandlers {
  private CatalogRetentionHandlers() {}

  public static void register(CatalogDispatcher dispatcher, CatalogDatabases databases) {
    var policies = new RetentionPolicyRepository(databases.general());
    var idleUploads = new IdleUploadExpirer(databases.general());
    var expirer = new ObjectExpirer(databases.general(), dispatcher.env());
    dispatcher.handle(RetentionContract.GET_RETENTION_POLICY, CHECK_FENCE, policies::get);
    dispatcher.handle(RetentionContract.PREVIEW_RETENTION_POLICY, CHECK_FENCE, policies::preview);
    dispatcher.handle(
        RetentionContract.LIST_RETENTION_BUCKETS, CHECK_FENCE, _ -> policies.listBuckets());
    dispatcher.handle(
        RetentionContract.EXPIRE_PAGE,
        CHECK_FENCE,
        request ->
            expirer
                .expire(request)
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
        RetentionContract.CHANGE_RETENTION_POLICY,
        JOURNAL_SYNC,
        request ->
            request.bucket() == null
                ? policies.change(request)
                : dispatcher.invalidateDocuments(request.bucket(), policies.change(request)));
  }
}
