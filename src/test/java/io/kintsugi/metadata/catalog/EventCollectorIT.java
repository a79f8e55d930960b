package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.BacklogPage;
import io.kintsugi.contract.notification.CatalogNotificationContract.BucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.CollectEvents;
import io.kintsugi.contract.notification.CatalogNotificationContract.GetBucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.ListTargets;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadBacklog;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadEvents;
import io.kintsugi.contract.notification.CatalogNotificationContract.RecordDelivery;
import io.kintsugi.contract.notification.CatalogNotificationContract.SaveTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.StoredTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.TargetStatus;
import io.kintsugi.contract.notification.EventFilter;
import io.kintsugi.contract.notification.NotificationRule;
import io.kintsugi.core.FailureReason;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests which changes reach the backlog of a target, with no dispatcher running.
class EventCollectorIT {
  private final CatalogFixture catalog = new CatalogFixture();
  private final String session = catalog.openSession();

  @AfterEach
  void closeCatalog() {
    catalog.close();
  }

  private void addTarget(String name, int maxBacklog) {
    var target = new StoredTarget(name, "http://receiver", false, "secrets", true, maxBacklog);
    catalog.call(CatalogNotificationContract.SAVE_TARGET, new SaveTarget(target, null));
  }

  private void subscribe(String bucket, String... targets) {
    var filter = new EventFilter(List.of("s3:ObjectCreated:*", "s3:ObjectRemoved:*"), "", "");
    var rules =
        Stream.of(targets)
            .map(name ->
                new NotificationRule(
                    "", NotificationRule.Kind.QUEUE, NotificationRule.arnOf(name), filter))
            .toList();
    catalog.call(CatalogNotificationContract.SET_BUCKET_RULES, new BucketRules(bucket, rules));
  }

  private BacklogPage backlog(String target) {
    catalog.call(CatalogNotificationContract.COLLECT_EVENTS, new CollectEvents());
    return catalog.call(CatalogNotificationContract.READ_BACKLOG, new ReadBacklog(target));
  }

  private List<String> queued(String target) {
    return backlog(target).events().stream()
        .map(each -> each.event().type() + " " + each.event().key())
        .toList();
  }

  private TargetStatus status(String target) {
    return catalog
        .call(CatalogNotificationContract.LIST_TARGETS, new ListTargets())
        .require(target);
  }

  @Test
  void eachChangeMeetsTheRulesOfItsTime() {
    addTarget("hook", 100);
    catalog.createBucket("bucket");
    catalog.put(session, "bucket", "key");
    subscribe("bucket", "hook", "hook");
    catalog.put(session, "bucket", "key");
    subscribe("bucket");
    catalog.put(session, "bucket", "key");
    subscribe("bucket", "hook");
    catalog.call(
        CatalogContract.DELETE_OBJECTS,
        new CatalogContract.DeleteObjects(
            "bucket",
            Stream.of("key", "absent")
                .map(key -> new CatalogContract.DeleteKey(key, null, WritePrecondition.NONE))
                .toList()));
    catalog.call(CatalogContract.DELETE_BUCKET, new CatalogContract.DeleteBucket("bucket"));
    catalog.createBucket("bucket");
    catalog.put(session, "bucket", "of-the-next-owner");

    assertThat(
            catalog
                .call(CatalogNotificationContract.GET_BUCKET_RULES, new GetBucketRules("bucket"))
                .rules())
        .isEmpty();
    assertThat(queued("hook")).containsExactly("PUT key", "DELETE key");
    assertThat(
            catalog
                .call(CatalogNotificationContract.COLLECT_EVENTS, new CollectEvents())
                .hasRules())
        .isFalse();
  }

  @Test
  void fullBacklogCountsDropsAndHoldsUpNeitherOtherTargetsNorTheLog() {
    addTarget("dead", 2);
    addTarget("live", 100);
    catalog.createBucket("bucket");
    subscribe("bucket", "dead", "live");
    long lastSeq = 0;
    for (var key : List.of("a", "b", "c")) {
      lastSeq = catalog.put(session, "bucket", key).seq();
    }
    catalog.call(CatalogJournalContract.TRUNCATE_CHANGES, new TruncateChanges(lastSeq));

    assertThat(catalog.sql("SELECT count(*) FROM change")).isZero();
    assertThat(queued("live")).containsExactly("PUT a", "PUT b", "PUT c");
    assertThat(queued("dead")).containsExactly("PUT a", "PUT b");
    assertThat(status("live").droppedAt()).isNull();
    assertThat(status("dead").dropped()).isEqualTo(1);

    var delivered = new RecordDelivery("dead", backlog("dead").lastSeq(), 0, null);
    catalog.call(CatalogNotificationContract.RECORD_DELIVERY, delivered);
    catalog.put(session, "bucket", "d");
    assertThat(queued("dead")).containsExactly("PUT d");
    catalog.call(CatalogNotificationContract.RECORD_DELIVERY, delivered);
    assertThat(status("dead"))
        .extracting(TargetStatus::pending, TargetStatus::delivered)
        .containsExactly(1L, 2L);
  }

  @Test
  void failedCollectionIsRepeatedAndGapIsReported() {
    addTarget("hook", 100);
    catalog.createBucket("bucket");
    subscribe("bucket", "hook");
    catalog.put(session, "bucket", "a");
    catalog.sql("ALTER TABLE notification_outbox ADD CONSTRAINT broken CHECK (false)");
    catalog.expectFailure(CatalogNotificationContract.COLLECT_EVENTS, new CollectEvents());
    catalog.sql("ALTER TABLE notification_outbox DROP CONSTRAINT broken");
    assertThat(queued("hook")).containsExactly("PUT a");

    long lost = catalog.put(session, "bucket", "b").seq();
    catalog.put(session, "bucket", "c");
    catalog.sql("DELETE FROM change WHERE seq <= " + lost);
    assertThat(queued("hook")).containsExactly("PUT a", "PUT c");
    assertThat(status("hook").dropReason()).contains("gap");
    assertThat(
            catalog
                .expectFailure(CatalogNotificationContract.READ_EVENTS, new ReadEvents(lost - 1))
                .is(FailureReason.JOURNAL_GAP))
        .isTrue();
  }
}
