package io.kintsugi.metadata.catalog.notification;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.AwaitJournal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.CollectedEvents;
import io.kintsugi.contract.notification.CatalogNotificationContract.NotificationsChanged;
import io.kintsugi.contract.notification.CatalogNotificationContract.SetBucketRules;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.vertx.core.Future;
import java.util.function.Function;

/// Registers the methods for bucket notifications.
public final class CatalogNotificationHandlers {
  private CatalogNotificationHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher, CatalogDatabases databases, EventCollector collector) {
    var db = databases.general();
    var bus = dispatcher.env().bus();
    var targets = new NotificationTargetRepository(db);
    var rules = new NotificationRuleRepository(dispatcher.env(), db, collector);
    dispatcher.handle(CatalogNotificationContract.LIST_TARGETS, CHECK_FENCE, targets::list);
    dispatcher.handle(CatalogNotificationContract.GET_BUCKET_RULES, CHECK_FENCE, rules::get);
    dispatcher.handle(
        CatalogNotificationContract.SAVE_TARGET,
        CHECK_FENCE,
        setting(dispatcher, request -> collector.collect().compose(_ -> targets.save(request))));
    dispatcher.handle(
        CatalogNotificationContract.DELETE_TARGET,
        CHECK_FENCE,
        setting(dispatcher, request -> collector.collect().compose(_ -> targets.delete(request))));
    dispatcher.handle(
        CatalogNotificationContract.SET_BUCKET_RULES,
        CHECK_FENCE,
        dispatcher
            .metadataRate()
            .byBucket(SetBucketRules::bucket, setting(dispatcher, rules::set)));
    dispatcher.handle(
        CatalogNotificationContract.COLLECT_EVENTS,
        CHECK_FENCE,
        _ ->
            collector
                .collect()
                .compose(
                    hasRules -> targets.listDue().map(due -> new CollectedEvents(hasRules, due))));
    dispatcher.handle(CatalogNotificationContract.READ_BACKLOG, CHECK_FENCE, targets::readBacklog);
    dispatcher.handle(
        CatalogNotificationContract.RECORD_DELIVERY,
        CHECK_FENCE,
        request -> targets.recordDelivery(request).onComplete(_ -> announceStatus(bus)));
    dispatcher.handle(
        CatalogNotificationContract.READ_EVENTS,
        CHECK_FENCE,
        request -> EventLogReader.read(dispatcher.env(), db, request));
    // A rebuild may have restored targets and rules.
    bus.subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> announceSettings(bus));
  }

  /// Announces a change even if it fails, since its outcome may be unknown. Unlike `JOURNAL_SYNC`,
  /// this also works in a store that has only trees, and so no journal.
  private static <Q> Function<Q, Future<EmptyResponse>> setting(
      CatalogDispatcher dispatcher, Function<Q, Future<EmptyResponse>> change) {
    return request ->
        change
            .apply(request)
            .andThen(_ -> announceSettings(dispatcher.env().bus()))
            .compose(_ -> dispatcher.changeLog().awaitJournalIfAny(new AwaitJournal()));
  }

  private static void announceSettings(MessageBus bus) {
    bus.publish(CatalogNotificationContract.NOTIFICATIONS_CHANGED, new NotificationsChanged());
    announceStatus(bus);
  }

  private static void announceStatus(MessageBus bus) {
    bus.publish(CatalogNotificationContract.TARGET_STATUS_CHANGED, new NotificationsChanged());
  }
}
