package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.BacklogPage;
import io.kintsugi.contract.notification.CatalogNotificationContract.CollectEvents;
import io.kintsugi.contract.notification.CatalogNotificationContract.GetBucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.ListTargets;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadBacklog;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadEvents;
import io.kintsugi.contract.notification.CatalogNotificationContract.RecordDelivery;
import io.kintsugi.contract.notification.CatalogNotificationContract.SaveTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.SetBucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.StoredTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.TargetStatus;
import io.kintsugi.contract.notification.EventFilter;
import io.kintsugi.contract.notification.NotificationRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.testing.ExpectedErrors;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests which changes reach the backlog of a target, with no dispatcher running.
@ExpectedErrors("During failedCollectionIsRepeated")
class EventCollectorIT {
  private final CatalogFixture catalog = new CatalogFixture();
  private final String session = catalog.openSession();

  @AfterEach
  void closeCatalog() {
    catalog.close();
  }

  private void addTarget(String name, int maxBacklog, String... users) {
    var target =
        new StoredTarget(
            name, "http://receiver", false, "secrets", true, maxBacklog, List.of(users));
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
    catalog.call(
        CatalogNotificationContract.SET_BUCKET_RULES,
        new SetBucketRules(bucket, rules, null, null));
  }

  private static NotificationRule rule(String target, String prefix) {
    var filter = new EventFilter(List.of("s3:ObjectCreated:*"), prefix, "");
    return new NotificationRule(
        "", NotificationRule.Kind.QUEUE, NotificationRule.arnOf(target), filter);
  }

  private void setRules(@Nullable String user, NotificationRule... rules) {
    catalog.call(
        CatalogNotificationContract.SET_BUCKET_RULES,
        new SetBucketRules("bucket", List.of(rules), null, user));
  }

  private String refusal(String user, List<NotificationRule> rules) {
    var failure =
        catalog.expectFailure(
            CatalogNotificationContract.SET_BUCKET_RULES,
            new SetBucketRules("bucket", rules, null, user));
    assertThat(failure.is(FailureCode.INVALID_REQUEST)).isTrue();
    return failure.text();
  }

  private BacklogPage backlog(String target) {
    return backlog(new ReadBacklog(target, "", List.of()));
  }

  private BacklogPage backlog(ReadBacklog request) {
    catalog.call(CatalogNotificationContract.COLLECT_EVENTS, new CollectEvents());
    return catalog.call(CatalogNotificationContract.READ_BACKLOG, request);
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

    var delivered = new RecordDelivery("dead", "bucket bucket", backlog("dead").lastSeq(), 0, null);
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

  @Test
  void userNeedsTheTargetAndLosesOwnRulesWithIt() {
    catalog.createBucket("bucket");
    var own = rule("hook", "own");
    var administrators = rule("hook", "admin");
    var absent = refusal("ann", List.of(own));
    addTarget("hook", 100);
    assertThat(refusal("ann", List.of(own))).isEqualTo(absent);
    setRules(null, administrators);
    setRules("ann", administrators);

    addTarget("hook", 100, "*");
    refusal(Principal.ANONYMOUS.user(), List.of(own));
    setRules("ann", administrators, own);
    addTarget("hook", 100, "ann");
    refusal("bob", List.of(rule("hook", "other")));
    setRules(null, own, administrators);
    catalog.put(session, "bucket", "own-before");

    addTarget("hook", 100, "bob");
    catalog.put(session, "bucket", "own-after");
    catalog.put(session, "bucket", "admin-after");
    assertThat(queued("hook")).containsExactly("PUT own-before", "PUT admin-after");
  }

  @Test
  void rulesAreLimitedAndReadOncePerChange() {
    addTarget("hook", 100, "ann");
    catalog.createBucket("bucket");
    assertThat(refusal("ann", Collections.nCopies(101, rule("hook", "")))).contains("100");
    assertThat(refusal("ann", Collections.nCopies(33, rule("hook", "*a"))))
        .contains("32 wildcards");
    assertThat(refusal("ann", Collections.nCopies(100, rule("hook", "a".repeat(611)))))
        .contains("65536 characters");
    var largest =
        new ArrayList<>(Collections.nCopies(32, rule("hook", "*" + "a".repeat(608) + "b")));
    largest.addAll(Collections.nCopies(67, rule("hook", "a".repeat(609) + "b")));
    largest.add(rule("hook", "wanted*"));
    setRules("ann", largest.toArray(NotificationRule[]::new));
    catalog.put(session, "bucket", "a".repeat(1024));
    catalog.put(session, "bucket", "wanted-1");
    assertThat(queued("hook")).containsExactly("PUT wanted-1");

    // Only reading the rules again would notice this.
    catalog.sql("UPDATE notification_rule SET prefix = 'other'");
    catalog.put(session, "bucket", "wanted-2");
    setRules("ann", rule("hook", "other"));
    catalog.put(session, "bucket", "wanted-3");
    assertThat(queued("hook")).containsExactly("PUT wanted-1", "PUT wanted-2");
  }

  @Test
  void tenantsHaveTheirOwnBacklogsAndTakeTurns() {
    addTarget("hook", 2);
    for (var bucket : List.of("ann-1", "ann-2", "bob-1")) {
      var owner = bucket.substring(0, 3);
      catalog.createBucket(bucket);
      catalog.sql("UPDATE bucket SET owner = '%s' WHERE name = '%s'".formatted(owner, bucket));
      subscribe(bucket, "hook");
      catalog.put(session, bucket, "a");
      catalog.put(session, bucket, "b");
    }

    var first = backlog("hook");
    var second = backlog(new ReadBacklog("hook", first.tenant(), List.of()));
    assertThat(first.events()).map(each -> each.event().bucket()).containsExactly("ann-1", "ann-1");
    assertThat(second.events())
        .map(each -> each.event().bucket())
        .containsExactly("bob-1", "bob-1");
    assertThat(status("hook").dropReason()).isEqualTo("The backlog of user ann was full");
    assertThat(backlog(new ReadBacklog("hook", "", List.of(first.tenant())))).isEqualTo(second);
    catalog.call(
        CatalogNotificationContract.RECORD_DELIVERY,
        new RecordDelivery("hook", second.tenant(), second.lastSeq(), 0, null));
    assertThat(backlog(new ReadBacklog("hook", first.tenant(), List.of()))).isEqualTo(first);
  }
}
