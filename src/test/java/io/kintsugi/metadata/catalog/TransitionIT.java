package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.RemoveStorageClass;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyKey;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.retention.ClassMove;
import io.kintsugi.contract.retention.OverflowContract;
import io.kintsugi.contract.retention.OverflowContract.AssignOldest;
import io.kintsugi.contract.retention.OverflowContract.MeasureOutflow;
import io.kintsugi.contract.retention.OverflowContract.Outflow;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.RuleAuthor;
import io.kintsugi.contract.retention.StorageTransition;
import io.kintsugi.contract.retention.TransitionContract;
import io.kintsugi.contract.retention.TransitionContract.ApplyTransitions;
import io.kintsugi.contract.retention.TransitionContract.ListTransitionBuckets;
import io.kintsugi.contract.retention.TransitionContract.PreviewBucketClass;
import io.kintsugi.contract.retention.TransitionContract.PreviewTransitions;
import io.kintsugi.contract.retention.TransitionContract.TransitionPage;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests which data the catalog assigns to another storage class. The fixture's objects have 100
/// bytes, and are dated far in the past.
class TransitionIT {
  private static final long CENTURY = Duration.ofDays(36_500).toMillis();
  private static final ErasureLayout LAYOUT = new ErasureLayout(2, 1);
  private static final RetentionFilter ANY_SIZE = new RetentionFilter(Map.of(), 0L, null);
  private static final RetentionFilter TAGGED =
      new RetentionFilter(Map.of("move", "yes"), 0L, null);
  private static final Principal ADMIN =
      new Principal("admin", "t", List.of(Permission.ADMIN), Map.of(), null);
  private static final RuleAuthor BY_ADMIN = new RuleAuthor(ADMIN, AcceptedRisks.NONE);
  private static final RuleAuthor BY_ANN =
      new RuleAuthor(
          new Principal("ann", "t", List.of(), Map.of(), null),
          AcceptedRisks.of(Risk.WEAKER_CLASS));

  private static CatalogFixture catalog;
  private static int buckets;
  private String bucket = "";
  private String session = "";
  private long epoch;

  @BeforeAll
  static void start() {
    catalog = new CatalogFixture();
    catalog.sql("DELETE FROM trusted_clock; DELETE FROM clock_checkpoint");
    var everyone = List.of(StorageClass.EVERY_USER);
    define(StorageClass.of("warm", List.of("o3", "o4", "o5"), LAYOUT).withUsers(everyone));
    define(StorageClass.of("cold", List.of("o6", "o7", "o8"), LAYOUT));
    define(StorageClass.of("scratch", List.of("o9"), new ErasureLayout(1, 0)).withUsers(everyone));
    define(
        StorageClass.of("fast", List.of("o0", "o1", "o2"), LAYOUT)
            .withOverflow(new StorageClass.Overflow("warm", 80)));
  }

  private static void define(StorageClass storageClass) {
    catalog.call(CatalogStorageClassContract.PUT_STORAGE_CLASS, new PutStorageClass(storageClass));
  }

  @AfterAll
  static void stop() {
    catalog.close();
  }

  @BeforeEach
  void createBucket() {
    bucket = "bucket-" + buckets++;
    catalog.createBucket(bucket);
    renewLeases();
  }

  private void renewLeases() {
    session = catalog.openSession();
    var lease = new CatalogLeaseContract.AcquireLease(RetentionContract.LEASE, "test");
    epoch = catalog.call(CatalogLeaseContract.ACQUIRE_LEASE, lease).epoch();
  }

  private static RetentionRule rule(
      String prefix, RetentionFilter filter, StorageTransition... transitions) {
    return new RetentionRule(
        "r" + prefix,
        true,
        prefix,
        null,
        null,
        0,
        false,
        null,
        filter,
        null,
        false,
        List.of(transitions));
  }

  private static RetentionRule moving(String prefix, String storageClass) {
    return rule(prefix, ANY_SIZE, StorageTransition.ofCurrent(storageClass, 0));
  }

  private RetentionPolicy save(@Nullable RuleAuthor author, RetentionRule... rules) {
    return catalog.call(
        RetentionContract.CHANGE_RETENTION_POLICY,
        ChangeRetentionPolicy.none(bucket).withRules(List.of(rules), author));
  }

  private List<String> warnings() {
    return catalog
        .call(TransitionContract.CHECK_TRANSITIONS, ChangeRetentionPolicy.none(bucket))
        .warnings();
  }

  /// Returns how many versions were examined.
  private long sweep() {
    long examined = 0;
    for (var found :
        catalog
            .call(TransitionContract.LIST_TRANSITION_BUCKETS, new ListTransitionBuckets())
            .buckets()) {
      for (boolean more = found.label().equals(bucket); more; ) {
        var lease = new CatalogLeaseContract.AcquireLease(RetentionContract.LEASE, "test");
        epoch = catalog.call(CatalogLeaseContract.ACQUIRE_LEASE, lease).epoch();
        var page =
            catalog.call(TransitionContract.APPLY_TRANSITIONS, new ApplyTransitions(found, epoch));
        examined += page.examined();
        more = page.more();
      }
    }
    return examined;
  }

  private void put(String... keys) {
    List.of(keys).forEach(key -> catalog.put(session, bucket, key));
  }

  private void tag(String key) {
    var tags = Map.of(VersionAttributes.TAG_PREFIX + "move", "yes");
    catalog.call(
        CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
        new UpdateVersionAttributes(bucket, key, null, List.of(), tags));
  }

  private void copy(String sourceKey, String key) {
    var source = catalog.call(CatalogContract.FIND_OBJECT, new FindObject(bucket, sourceKey, null));
    var copy =
        new ClientCopy(catalog.nextId(session), source.info(), WritePrecondition.NONE, sourceKey);
    var version = new SharedVersion(key, source.versionId(), null, copy);
    catalog.call(
        CatalogRetainedContract.SHARE_VERSIONS, new ShareVersions(bucket, List.of(version), false));
  }

  private void delete(String key) {
    catalog.call(
        CatalogContract.DELETE_OBJECTS,
        new DeleteObjects(bucket, List.of(new DeleteKey(key, null, WritePrecondition.NONE))));
  }

  /// Returns `KEY=CLASS` for the data that has been assigned a class, oldest first.
  private List<String> assigned() throws Exception {
    var found = new ArrayList<String>();
    try (var connection = catalog.connect();
        var rows =
            connection
                .createStatement()
                .executeQuery(
                    "SELECT key || '=' || storage_class FROM version JOIN bucket b USING (bucket_id)"
                        + " WHERE storage_class IS NOT NULL AND b.name = '%s' ORDER BY seq"
                            .formatted(bucket))) {
      while (rows.next()) {
        found.add(rows.getString(1));
      }
    }
    return found;
  }

  private long countRows(String table) {
    return catalog.sql(
        "SELECT count(*) FROM %s JOIN bucket USING (bucket_id) WHERE name = '%s'"
            .formatted(table, bucket));
  }

  @Test
  void existingNewAndRetaggedObjectsMoveOnceTheyAreDue() throws Exception {
    put("a/old", "b/later", "c/none", "t/tagged-later");
    save(
        BY_ADMIN,
        moving("a/", "WARM"),
        rule("b/", ANY_SIZE, StorageTransition.ofCurrent("cold", CENTURY)),
        rule("t/", TAGGED, StorageTransition.ofCurrent("cold", 0)));
    sweep();
    assertThat(assigned()).containsExactly("a/old=warm");

    put("a/new");
    tag("t/tagged-later");
    sweep();
    assertThat(assigned()).containsExactly("a/old=warm", "t/tagged-later=cold", "a/new=warm");
    assertThat(countRows("transition_due")).isEqualTo(1);

    save(BY_ADMIN);
    sweep();
    assertThat(
            countRows("transition_due")
                + countRows("transition_change")
                + countRows("transition_bucket"))
        .isZero();
  }

  @Test
  void feedOfAReplicaNamesTheKeysOfDataThatHasMoved() {
    put("a/first", "b/stays");
    copy("a/first", "a/second");
    save(BY_ADMIN, moving("a/", "warm"));
    var start = readFeed(null).next();
    sweep();
    put("later");

    var page = readFeed(start);
    assertThat(page.transitioned()).map(DirtyKey::key).containsExactly("a/first", "a/second");
    assertThat(readFeed(page.next()).keys()).map(DirtyKey::key).containsExactly("later");
    var ofOthers = new ReadSiteChanges(start, List.of("other"));
    assertThat(catalog.call(SiteFeedContract.READ_SITE_CHANGES, ofOthers).transitioned()).isEmpty();
  }

  private SiteChanges readFeed(@Nullable FeedCursor cursor) {
    return catalog.call(SiteFeedContract.READ_SITE_CHANGES, new ReadSiteChanges(cursor, List.of()));
  }

  @Test
  void versionMovesWhenEnoughNewerOnesExist() throws Exception {
    catalog.call(
        CatalogContract.UPDATE_BUCKET,
        new UpdateBucket(bucket, null, null, null, null, null, "Enabled"));
    put("k", "k", "k");
    save(BY_ADMIN, rule("", ANY_SIZE, StorageTransition.ofNoncurrent("cold", 0, 2)));
    sweep();
    assertThat(assigned()).isEmpty();

    put("k");
    sweep();
    assertThat(assigned()).hasSize(1);
    put("k");
    delete("k");
    sweep();
    assertThat(assigned()).hasSize(3);
  }

  @Test
  void sharedDataMovesOnlyWhenEveryLiveNameIsDueAndCountsOnce() throws Exception {
    put("kept/1", "old/2");
    copy("kept/1", "old/1");
    copy("old/2", "old/3");
    var policy = save(BY_ADMIN, moving("old/", "cold"));

    TransitionPage preview =
        catalog.call(
            TransitionContract.PREVIEW_TRANSITIONS,
            new PreviewTransitions(bucket, policy, SweepPhase.CURRENT, null));
    assertThat(preview.moves())
        .containsExactly(new ClassMove("STANDARD", "cold", 1, 1, 100, 200, 200));
    assertThat(assigned()).isEmpty();
    sweep();
    assertThat(assigned()).containsExactly("old/2=cold");

    delete("kept/1");
    sweep();
    assertThat(assigned()).containsExactly("kept/1=cold", "old/2=cold");
  }

  @Test
  void objectThatHasExpiredDoesNotMove() throws Exception {
    put("gone", "stays");
    save(
        BY_ADMIN,
        moving("", "warm"),
        new RetentionRule("x", true, "gone", 1_000L, null, 0, false, null, null, null, false));
    sweep();
    assertThat(assigned()).containsExactly("stays=warm");
  }

  @Test
  void onlyNewTransitionsNeedTheRightToTheirClassAndTheAcceptedRisk() throws Exception {
    assertThatThrownBy(() -> save(BY_ADMIN, moving("", "absent")))
        .hasMessageContaining("'absent' does not exist");
    assertThatThrownBy(() -> save(BY_ANN, moving("", "cold")))
        .hasMessageContaining("may not use storage class cold");
    assertThatThrownBy(() -> save(BY_ANN, moving("", "scratch")))
        .hasMessageContaining("Only an administrator");
    assertThatThrownBy(() -> save(BY_ADMIN, moving("", "scratch")))
        .satisfies(refusal -> assertThat(Risk.refusedBy(refusal)).isEqualTo(Risk.WEAKER_CLASS));

    save(
        new RuleAuthor(ADMIN, AcceptedRisks.of(Risk.WEAKER_CLASS)),
        moving("c", "cold"),
        moving("s", "scratch"));
    save(BY_ANN, moving("c", "cold"), moving("s", "scratch"), moving("w", "warm"));
    assertThatThrownBy(() -> save(BY_ANN, moving("", "cold"))).hasMessageContaining("may not use");
    put("c", "s", "w");
    sweep();

    assertThat(warnings()).isEmpty();
    assertThat(assigned()).containsExactly("c=cold", "s=scratch", "w=warm");
    assertThatThrownBy(() ->
            catalog.call(
                CatalogStorageClassContract.REMOVE_STORAGE_CLASS,
                new RemoveStorageClass("scratch")))
        .hasMessageContaining("a rule of bucket " + bucket);
  }

  @Test
  void copiedRulesMoveDataOnlyToClassesThatExistAndNeedNoApproval() throws Exception {
    put("c", "l", "s", "w");
    save(
        null,
        moving("c", "cold"),
        moving("l", "LATER"),
        moving("s", "scratch"),
        moving("w", "warm"));
    sweep();
    assertThat(assigned()).containsExactly("w=warm");
    assertThat(String.join(" ", warnings()))
        .contains("later does not exist here", "class cold move nothing", "weaker-class");

    define(StorageClass.of("later", List.of("o10", "o11", "o12"), LAYOUT).withUsers(List.of("*")));
    sweep();
    assertThat(assigned()).containsExactly("l=later", "w=warm");
  }

  @Test
  void overflowTakesTheOldestDataOnceAndNoRuleBringsItBack() throws Exception {
    catalog.call(CatalogContract.UPDATE_BUCKET, UpdateBucket.ofStorageClass(bucket, "fast"));
    put("d", "c", "b", "a", "deleted");
    catalog.sql(
        "UPDATE segment SET storage_class = 'fast' FROM version v JOIN bucket b USING (bucket_id) WHERE owner_id = version_id AND b.name = '%s'"
            .formatted(bucket));
    var measure = new MeasureOutflow("fast", List.of("o0", "o1", "o2"));
    long garbage = catalog.call(OverflowContract.MEASURE_OUTFLOW, measure).garbageBytes();
    long each = 3 * 5_100;
    delete("deleted");

    assertThat(
            catalog
                .call(
                    OverflowContract.ASSIGN_OLDEST, new AssignOldest("fast", each + 1, null, epoch))
                .bytes())
        .isEqualTo(2 * each);
    assertThat(assigned()).containsExactly("d=warm", "c=warm");
    var outflow = catalog.call(OverflowContract.MEASURE_OUTFLOW, measure);
    assertThat(outflow).extracting(Outflow::waitingBytes).isEqualTo(2 * each);
    assertThat(outflow.garbageBytes()).isGreaterThan(garbage);
    catalog.call(OverflowContract.ASSIGN_OLDEST, new AssignOldest("fast", 1, null, epoch));
    assertThat(
            catalog
                .call(
                    TransitionContract.PREVIEW_BUCKET_CLASS, new PreviewBucketClass(bucket, "COLD"))
                .moves())
        .containsExactly(new ClassMove("fast", "cold", 1, 1, 100, 200, 200));

    long waiting = catalog.call(OverflowContract.MEASURE_OUTFLOW, measure).waitingBytes();
    catalog.call(CatalogContract.UPDATE_BUCKET, UpdateBucket.ofStorageClass(bucket, "cold"));
    assertThat(catalog.call(OverflowContract.MEASURE_OUTFLOW, measure).waitingBytes())
        .isEqualTo(waiting + 150);

    save(BY_ADMIN, moving("", "fast"));
    sweep();
    assertThat(assigned()).containsExactly("d=warm", "c=warm", "b=warm", "a=fast");
  }

  /// A third of the objects has moved, a third is excluded by its tags and a third is not due. The
  /// property `kintsugi.transition.objects` sets their number.
  @Test
  void sweepReadsOnlyWhatIsDueOrHasChanged() throws Exception {
    int objects = Integer.getInteger("kintsugi.transition.objects", 9_000);
    // The counters of a new catalog visit every version once, and would take these for changed.
    sweep();
    for (int first = 0; first < objects; first += 100_000) {
      catalog.sql(
          """
          BEGIN; SET LOCAL session_replication_role = replica;
          WITH added AS (
            INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata, created,
                                 segments, part_sizes, storage_class)
            SELECT lpad(to_hex(i), 32, '0')::uuid, bucket_id, (ARRAY['moved/', 'untagged/', 'young/'])[1 + i %% 3] || lpad(i::text, 9, '0'), 0, 1, '',
                   '{}', '{}', CASE WHEN i %% 3 = 2 THEN now() ELSE 'epoch' END, 0, '{}', CASE WHEN i %% 3 = 0 THEN 'cold' END
              FROM bucket, generate_series(%d, %d) i WHERE name = '%s' RETURNING *)
          INSERT INTO object SELECT bucket_id, key, version_id, size_bytes, etag, created FROM added;
          COMMIT
          """
              .formatted(first, Math.min(objects, first + 100_000) - 1, bucket));
    }
    var month = StorageTransition.ofCurrent("cold", Duration.ofDays(30).toMillis());
    save(
        BY_ADMIN,
        rule("moved/", ANY_SIZE, month),
        rule("untagged/", TAGGED, month),
        rule("young/", ANY_SIZE, month));
    long start = System.nanoTime();
    assertThat(sweep()).as("the first sweep under new rules").isEqualTo(objects);
    long firstMillis = (System.nanoTime() - start) / 1_000_000;
    catalog.sql("ANALYZE");
    renewLeases();

    int due = 20;
    var report = new StringBuilder();
    for (var table : List.of("version", "object", "transition_due")) {
      // Time passes for these objects, which no trigger notices.
      catalog.sql(
          """
          BEGIN; SET LOCAL session_replication_role = replica;
          WITH aged AS (UPDATE transition_due SET due = 'epoch' WHERE owner_id IN (
            SELECT owner_id FROM transition_due JOIN bucket USING (bucket_id) WHERE name = '%s' LIMIT %d) RETURNING owner_id)
          UPDATE version SET created = 'epoch' WHERE version_id IN (SELECT owner_id FROM aged);
          COMMIT
          """
              .formatted(bucket, due));
      // The sweep looks at the data of the round before once more, because its class has changed.
      long rows =
          catalog.rowsRead(table, () -> assertThat(sweep()).isBetween((long) due, 2L * due));
      assertThat(rows).as("rows read from %s", table).isLessThan(20L * due);
      report.append(", %d rows of %s".formatted(rows, table));
    }
    assertThat(countRows("transition_due")).isEqualTo(objects / 3 - 3 * due);
    System.out.printf(
        "%d objects: first sweep %d ms; with %d due%s%n", objects, firstMillis, due, report);
  }

  @Test
  void writesToABucketWithoutTransitionsLeaveNoWork() {
    put("a", "a");
    tag("a");
    delete("a");

    assertThat(sweep()).isZero();
    assertThat(
            countRows("transition_due")
                + countRows("transition_change")
                + countRows("transition_bucket"))
        .isZero();
  }
}
