package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.BucketDocumentKind.LIFECYCLE;
import static io.kintsugi.contract.catalog.BucketDocumentKind.OBJECT_LOCK;
import static io.kintsugi.contract.catalog.BucketDocumentKind.POLICY;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.GET_BUCKET_DOCUMENTS;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.SET_BUCKET_DOCUMENT;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.CREATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.GET_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.importer.SiteBucketContract.APPLY_SITE_BUCKET;
import static io.kintsugi.contract.importer.SiteBucketContract.DELETE_REPLICA_BUCKET;
import static io.kintsugi.contract.importer.SiteBucketContract.DELETE_REPLICA_OBJECTS;
import static io.kintsugi.contract.importer.SiteBucketContract.EXPORT_SITE_BUCKETS;
import static io.kintsugi.contract.importer.SiteBucketContract.LIST_REPLICA_BUCKETS;
import static io.kintsugi.contract.retention.BucketRestoreContract.CREATE_RESTORE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CheckQuota;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.catalog.SiteClosure;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.DiscardKept;
import io.kintsugi.contract.importer.KeptVersionContract.KeepVersion;
import io.kintsugi.contract.importer.KeptVersionContract.ListKept;
import io.kintsugi.contract.importer.KeptVersionContract.OverwrittenChange;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.ApplySiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.ListReplicaBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.NewRestore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.StorageTransition;
import io.kintsugi.contract.retention.TransitionContract;
import io.kintsugi.contract.retention.TransitionContract.ApplyTransitions;
import io.kintsugi.contract.retention.TransitionContract.ListTransitionBuckets;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/// Tests the write fence of site replication, and the settings of replica buckets.
class ReplicaBucketIT {
  private static final String NAME = "photos";
  private static final BucketQuota TINY = new BucketQuota(1L, 1L);

  @AutoClose private final CatalogFixture catalog = new CatalogFixture();
  private final String session = catalog.openSession();

  private void become(String role) {
    catalog.sql(
        "INSERT INTO site (id, role) VALUES ('a', '%s') ON CONFLICT (singleton)".formatted(role)
            + " DO UPDATE SET role = excluded.role");
  }

  private static ApplySiteBucket settings(
      String name, long identity, Map<BucketDocumentKind, String> documents) {
    var versioning = documents.containsKey(OBJECT_LOCK) ? "Enabled" : null;
    var bucket =
        new SiteBucket(name, identity, "critical", versioning, TINY, "ann", documents, null);
    return new ApplySiteBucket(bucket, 600, "ann", false);
  }

  private CommitObject write(String bucket, String key) {
    return catalog.commitRequest(session, bucket, key, WritePrecondition.NONE);
  }

  private CommitObject copy(String bucket, String key, String id, String source) {
    var plain = write(bucket, key);
    var attributes =
        Map.of(
            ImportAttributes.ID, id,
            ImportAttributes.SOURCE, source,
            ImportAttributes.MODIFIED, "2020-01-01T00:00:00Z");
    var info = plain.info().withAttributes(attributes);
    return new CommitObject(
        session,
        bucket,
        key,
        plain.versionId(),
        info,
        plain.segments(),
        plain.condition(),
        0,
        null);
  }

  private static DeleteObjects deletion(String key, String id) {
    return new DeleteObjects(NAME, List.of(new DeleteKey(key, id, WritePrecondition.NONE)));
  }

  private <Q extends Record> void assertFenced(RpcMethod<Q, ?> method, Q request) {
    assertThat(catalog.expectFailure(method, request))
        .matches(failure -> failure.is(FailureReason.READ_ONLY), method.address());
  }

  private SiteBucketPage export(String after) {
    return catalog.call(EXPORT_SITE_BUCKETS, new ExportSiteBuckets(List.of(), List.of(), after));
  }

  @Test
  void adoptsUnusedBucketButGivesItToNoNamesakeAndHidesItsUploads() {
    catalog.createBucket(NAME);
    catalog.createBucket("used");
    catalog.call(COMMIT_OBJECT, write("used", "k"));
    catalog.sql("CREATE SCHEMA access CREATE TABLE app_user (name text, shared text)");
    catalog.sql("INSERT INTO access.app_user VALUES ('ann', NULL)");
    become("replica");
    assertThat(catalog.expectFailure(APPLY_SITE_BUCKET, settings("used", 1, Map.of())))
        .hasMessageContaining("--rejoin");
    catalog.call(APPLY_SITE_BUCKET, settings(NAME, 1, Map.of()));
    assertFenced(COMMIT_OBJECT, write(NAME, "k"));
    assertThat(export("").buckets().getFirst().owner()).isNull();
    catalog.sql("UPDATE access.app_user SET shared = 'received'");
    catalog.call(APPLY_SITE_BUCKET, settings(NAME, 1, Map.of()));
    assertThat(export("").buckets().getFirst().owner()).isEqualTo("ann");

    var upload = new CreateUpload(NAME, "k", copy(NAME, "k", "null", "site").info());
    catalog.call(CatalogMultipartContract.CREATE_UPLOAD, upload);
    var list = new ListUploads(NAME, "", null, null, 9);
    assertThat(catalog.call(CatalogMultipartContract.LIST_UPLOADS, list).uploads()).isEmpty();
    assertThat(catalog.call(SiteBucketContract.LIST_REPLICA_UPLOADS, list).uploads()).hasSize(1);
    become("primary");
    assertThat(catalog.call(CatalogMultipartContract.LIST_UPLOADS, list).uploads()).hasSize(1);
  }

  @Test
  void formerPrimaryTrustsItsRulesUntilThePeerChangesThem() {
    catalog.createBucket(NAME);
    catalog.call(COMMIT_OBJECT, write(NAME, "k"));
    catalog.call(SET_BUCKET_DOCUMENT, new SetBucketDocument(NAME, POLICY, "own"));
    catalog.sql("SELECT count(*) FROM claim_site_buckets(true, '{}')");
    become("replica");
    long identity = export("").buckets().getFirst().identity();
    for (var policy : List.of("own", "changed")) {
      catalog.call(APPLY_SITE_BUCKET, settings(NAME, identity, Map.of(POLICY, policy)));
      assertThat(catalog.call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments(NAME)).namesPeers())
          .isEqualTo(policy.equals("changed"));
    }
    var acl = new UpdateVersionAttributes(NAME, "k", null, List.of(), Map.of("acl", "bob=READ"));
    assertThat(catalog.call(SiteBucketContract.UPDATE_REPLICA_ATTRIBUTES, acl).info().attributes())
        .matches(ImportAttributes::hasAclOfPeer);
  }

  @Test
  void formerPrimaryDistrustsItsRulesOnceThePeerLiftsTheirBlock() {
    catalog.createBucket(NAME);
    catalog.call(SET_BUCKET_DOCUMENT, new SetBucketDocument(NAME, POLICY, "own"));
    var block = BucketDocumentKind.PUBLIC_ACCESS_BLOCK;
    catalog.call(SET_BUCKET_DOCUMENT, new SetBucketDocument(NAME, block, "all"));
    catalog.sql("SELECT count(*) FROM claim_site_buckets(true, '{}')");
    become("replica");

    catalog.call(APPLY_SITE_BUCKET, settings(NAME, 1, Map.of(POLICY, "own", block, "none")));

    assertThat(catalog.call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments(NAME)).namesPeers())
        .isTrue();
  }

  private @Nullable SiteClosure closureOf(String name) {
    return catalog.call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments(name)).closure();
  }

  @Test
  void bucketWhoseNameWasReusedIsClosedAndKeepsItsRules() {
    become("replica");
    catalog.createBucket("own");
    catalog.call(APPLY_SITE_BUCKET, settings(NAME, 1, Map.of()));
    assertThat(closureOf(NAME)).isNull();
    assertThat(closureOf("own")).isEqualTo(SiteClosure.EXCLUDED);

    var next = settings(NAME, 2, Map.of(POLICY, "{}"));
    assertThat(catalog.call(APPLY_SITE_BUCKET, next).replaced()).isTrue();

    become("primary");
    catalog.sql("UPDATE site SET excluded = '{own}'");
    assertThat(closureOf("own")).isEqualTo(SiteClosure.EXCLUDED);
    assertThat(closureOf(NAME)).isEqualTo(SiteClosure.CLOSED);
    assertThat(export("").buckets().getFirst())
        .matches(bucket -> bucket.identity() == 1 && bucket.documents().isEmpty());
    catalog.call(SET_BUCKET_DOCUMENT, new SetBucketDocument(NAME, POLICY, null));
    assertThat(closureOf(NAME)).isNull();
  }

  @Test
  void upgradeKeepsTheVersionsOfAFormerBucketThatWereHeldInTheNextOne() throws IOException {
    become("replica");
    for (var name : List.of(NAME, "same")) {
      catalog.call(APPLY_SITE_BUCKET, settings(name, 1, Map.of()));
      catalog.call(COMMIT_OBJECT, copy(name, "k", "null", "site"));
    }
    catalog.sql("UPDATE site_bucket SET original = NULL, bound = NULL");
    catalog.sql("UPDATE site_bucket SET identity = epoch_micros(now()) WHERE name = 'photos'");
    catalog.sql(
        "INSERT INTO site_backlog (lane, bucket, key, since, absence, due)"
            + " SELECT 'comparison', name, '', now(), 0, now() FROM site_bucket");
    var migration =
        Files.readString(Path.of("src/main/resources/db/catalog/V24__site_bucket_identity.sql"));

    catalog.sql(migration.substring(migration.indexOf("UPDATE site_bucket s SET original")));

    assertThat(catalog.sql("SELECT absence FROM site_backlog WHERE bucket = 'photos'"))
        .isEqualTo(2);
    assertThat(catalog.sql("SELECT absence FROM site_backlog WHERE bucket = 'same'")).isZero();
  }

  @Test
  void upgradeClosesWhatTheNextBucketOfANameHasRetainedOfTheFormerOne() throws IOException {
    become("replica");
    catalog.call(APPLY_SITE_BUCKET, settings(NAME, 1, Map.of()));
    var kept = copy(NAME, "kept", "null", "site");
    catalog.call(COMMIT_OBJECT, kept);
    catalog.call(COMMIT_OBJECT, copy(NAME, "former", "null", "site"));
    catalog.call(DELETE_REPLICA_OBJECTS, deletion("former", "null"));
    catalog.call(
        KeptVersionContract.KEEP_VERSION, new KeepVersion(NAME, "kept", kept.versionId(), false));
    catalog.sql("UPDATE site_bucket SET identity = epoch_micros(now())");
    become("primary");
    catalog.sql("UPDATE bucket SET quota_bytes = NULL, quota_objects = NULL");
    catalog.call(COMMIT_OBJECT, write(NAME, "own"));
    catalog.sql("UPDATE version SET created = now() WHERE key = 'own'");
    catalog.call(CatalogContract.DELETE_OBJECTS, deletion("own", "null"));
    var read = new HeadObject(NAME, "kept", kept.versionId());
    catalog.call(CatalogContract.HEAD_OBJECT, read);
    var migration = Path.of("src/main/resources/db/catalog/V32__site_restrictions.sql");

    var sql = Files.readString(migration);
    catalog.sql(sql.substring(sql.indexOf("UPDATE site_bucket s SET reused_at")));

    assertThat(catalog.expectFailure(CatalogContract.HEAD_OBJECT, read))
        .matches(failure -> failure.is(FailureReason.VERSION));
    var all = new RestoreScope(null, List.of(), List.of(), null, false, false);
    assertThat(catalog.expectFailure(CREATE_RESTORE, new NewRestore(NAME, null, all)))
        .hasMessageContaining("a former bucket of that name");
    var own = new RestoreScope(null, List.of(), List.of("own"), null, false, false);
    var restore = catalog.call(CREATE_RESTORE, new NewRestore(NAME, null, own));
    catalog.call(BucketRestoreContract.CANCEL_RESTORE, restore.id());
    var accepted = AcceptedRisks.of(Risk.WIDER_ACCESS);
    catalog.call(CREATE_RESTORE, new NewRestore(NAME, null, all, accepted));
  }

  @Test
  void publicAclsThatANodeHasIgnoredStayVoidWhenTheSettingIsTurnedOn() {
    for (var name : List.of(NAME, "allowed", "private")) {
      catalog.createBucket(name);
      catalog.call(COMMIT_OBJECT, write(name, "k"));
    }
    var block = BucketDocumentKind.PUBLIC_ACCESS_BLOCK;
    catalog.call(SET_BUCKET_DOCUMENT, new SetBucketDocument("allowed", block, "deleted"));
    catalog.sql(
        "UPDATE version SET attributes = '{\"acl\":\"AllUsers=READ\"}'"
            + " WHERE bucket_id IN (SELECT bucket_id FROM bucket WHERE name <> 'private')");
    var renewed =
        "SELECT count(*) FROM bucket_document WHERE kind = 'acl-generation' AND content <> '0'";

    try (var _ = CatalogFixture.onSameDatabase(catalog, JsonObject.of("publicAcls", false))) {
      Awaitility.await().until(() -> catalog.sql(renewed) > 0);
    }

    assertThat(catalog.sql(renewed + " AND bucket = 'photos'")).isOne();
    assertThat(catalog.sql(renewed)).isOne();
  }

  @Test
  void rejoinKeepsRestrictionsAndListsThemUntilTheyAreDiscarded() {
    var policy =
        "{\"Statement\":[{\"Effect\":\"%s\",\"Principal\":\"*\",\"Action\":\"s3:*\",\"Resource\":\"*\"}]}";
    catalog.createBucket(NAME);
    catalog.call(COMMIT_OBJECT, write(NAME, "k"));
    catalog.call(
        SET_BUCKET_DOCUMENT, new SetBucketDocument(NAME, POLICY, policy.formatted("Deny")));
    long identity = export("").buckets().getFirst().identity();
    catalog.sql("INSERT INTO site_position (position) VALUES ('{}')");
    catalog.sql("SELECT count(*) FROM claim_site_buckets(true, '{}')");
    become("replica");
    assertThat(catalog.call(APPLY_SITE_BUCKET, settings(NAME, 1, Map.of())).replaced()).isTrue();

    var wider = settings(NAME, identity, Map.of(POLICY, policy.formatted("Allow")));
    catalog.call(APPLY_SITE_BUCKET, wider);
    catalog.call(APPLY_SITE_BUCKET, wider);
    var values = FormerAccess.remember(Map.of(), Map.of("acl", "bob=READ", "tag:a", "b"));
    catalog.call(
        SiteBucketContract.UPDATE_REPLICA_ATTRIBUTES,
        new UpdateVersionAttributes(NAME, "k", null, List.of(), values));

    assertThat(export("").buckets().getFirst().documents())
        .isEqualTo(Map.of(POLICY, policy.formatted("Deny")));
    var all = new ListKept(null, 0, 1);
    assertThat(catalog.call(KeptVersionContract.LIST_OVERWRITTEN, all).changes())
        .map(OverwrittenChange::setting)
        .containsExactly("class", "policy", "quota", "tags", "acl");

    var discard = new DiscardKept(NAME, null, 0);
    assertThat(catalog.call(KeptVersionContract.DISCARD_OVERWRITTEN, discard).discarded())
        .isEqualTo(5);
    catalog.call(APPLY_SITE_BUCKET, wider);
    assertThat(export("").buckets().getFirst().documents()).isEqualTo(wider.bucket().documents());
    assertThat(catalog.call(KeptVersionContract.LIST_OVERWRITTEN, all).changes()).isEmpty();
  }

  @Test
  void onlyReplicationWritesToReplicaBucketUntilThePromotion() {
    become("replica");
    catalog.createBucket("own");
    assertThat(catalog.expectFailure(APPLY_SITE_BUCKET, settings("own", 1, Map.of())))
        .hasMessageContaining("of its own");
    catalog.call(APPLY_SITE_BUCKET, settings(NAME, 1, Map.of()));
    catalog.call(CatalogContract.CHECK_QUOTA, new CheckQuota(NAME, "k", 99, null, 0, 0));
    catalog.call(COMMIT_OBJECT, copy(NAME, "k", "null", "site"));
    catalog.call(COMMIT_OBJECT, copy(NAME, "beyond-quota", "null", "site"));
    catalog.call(COMMIT_OBJECT, write("own", "k"));
    var tags = new UpdateVersionAttributes(NAME, "k", null, List.of(), Map.of("tag:a", "b"));
    catalog.call(SiteBucketContract.UPDATE_REPLICA_ATTRIBUTES, tags);
    var policy = new SetBucketDocument(NAME, POLICY, null);

    assertFenced(COMMIT_OBJECT, copy("own", "x", "null", "site"));
    assertFenced(DELETE_REPLICA_BUCKET, new DeleteBucket("own"));
    assertFenced(COMMIT_OBJECT, write(NAME, "x"));
    assertFenced(COMMIT_OBJECT, copy(NAME, "x", "null", "0123456789ab"));
    assertFenced(CatalogContract.DELETE_OBJECTS, deletion("k", "null"));
    assertFenced(CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES, tags);
    assertFenced(
        CatalogMultipartContract.CREATE_UPLOAD,
        new CreateUpload(NAME, "x", CatalogFixture.info(0, "")));
    assertFenced(SET_BUCKET_DOCUMENT, policy);
    assertFenced(
        RetentionContract.CHANGE_RETENTION_POLICY, ChangeRetentionPolicy.ofBucket(NAME, List.of()));
    assertFenced(UPDATE_BUCKET, new UpdateBucket(NAME, null, null, null, null, null, "Enabled"));
    assertFenced(CatalogContract.DELETE_BUCKET, new DeleteBucket(NAME));

    var scope = new RestoreScope(Instant.now(), List.of(), List.of(), null, false, false);
    var restore = new NewRestore(NAME, null, scope);
    catalog.call(DELETE_REPLICA_OBJECTS, deletion("k", "null"));
    assertThat(catalog.expectFailure(BucketRestoreContract.CREATE_RESTORE, restore))
        .hasMessageContaining("replication pause");
    catalog.sql("UPDATE site SET paused_buckets = '{photos}'");
    var started = catalog.call(BucketRestoreContract.CREATE_RESTORE, restore);
    catalog.call(BucketRestoreContract.RESTORE_PAGE, started.id());
    assertThat(catalog.call(GET_BUCKET, new GetBucket(NAME)).usage().objects()).isEqualTo(2);
    assertFenced(COMMIT_OBJECT, write(NAME, "x"));

    become("primary");
    assertFenced(COMMIT_OBJECT, copy(NAME, "late", "null", "site"));
    assertFenced(DELETE_REPLICA_OBJECTS, deletion("k", "null"));
    assertThat(catalog.expectFailure(COMMIT_OBJECT, write(NAME, "x")).code())
        .isEqualTo(FailureCode.QUOTA_EXCEEDED);
    var lookup = new GetBucketDocuments(NAME);
    assertThat(catalog.call(GET_BUCKET_DOCUMENTS, lookup).namesPeers()).isTrue();
    catalog.call(SET_BUCKET_DOCUMENT, policy);
    assertThat(catalog.call(GET_BUCKET_DOCUMENTS, lookup).namesPeers()).isNull();
  }

  @Test
  void demotionWaitsForWritersAndRefusesThoseBehindIt() throws SQLException {
    catalog.createBucket(NAME);
    catalog.createBucket("own");
    become("primary");
    catalog.sql("UPDATE site SET buckets = '{photos,new}'");
    try (var writer = catalog.connect();
        var statement = writer.createStatement()) {
      writer.setAutoCommit(false);
      statement.execute("SELECT site_write_fence('photos')");
      var demotion = CompletableFuture.runAsync(() -> become("demoted"));
      catalog.awaitLockWaiters(1);
      var late = catalog.bus.request(COMMIT_OBJECT, write(NAME, "k"));
      catalog.awaitLockWaiters(2);
      writer.commit();
      demotion.join();
      assertThat(CatalogFixture.await(late.map("").otherwise(Throwable::toString)))
          .contains("read-only for a switch");
    }
    assertFenced(CREATE_BUCKET, new CreateBucket("new", null, null, null));
    catalog.call(COMMIT_OBJECT, write("own", "k"));

    catalog.sql("SELECT count(*) FROM claim_site_buckets(true, '{}')");
    become("replica");
    assertThat(catalog.call(LIST_REPLICA_BUCKETS, new ListReplicaBuckets(null)).identities())
        .isEqualTo(Map.of(NAME, 0L));
    assertThat(catalog.expectFailure(APPLY_SITE_BUCKET, settings("other", 1, Map.of())))
        .hasMessageContaining("not agreed");
  }

  @Test
  void replicaAppliesTransitionsToItsOwnClassesAndKeepsRulesThatNameOthers() {
    become("replica");
    var warm =
        StorageClass.of("warm", List.of("o3", "o4", "o5", "o6", "o7"), new ErasureLayout(2, 3));
    catalog.call(
        CatalogStorageClassContract.PUT_STORAGE_CLASS,
        new PutStorageClass(warm.withUsers(List.of("*"))));
    var rule =
        new RetentionRule(
            "r",
            true,
            "",
            3_000_000_000_000L,
            null,
            0,
            false,
            null,
            new RetentionFilter(Map.of(), 0L, null),
            null,
            false,
            List.of(
                StorageTransition.ofCurrent("WARM", 0),
                StorageTransition.ofCurrent("tape", 1_000)));
    var usual = RetentionPolicy.DEFAULT;
    var policy =
        new RetentionPolicy(
            1,
            List.of(rule),
            usual.tasksMillis(),
            usual.alertsMillis(),
            usual.auditMillis(),
            usual.metricsMillis(),
            null);
    catalog.call(
        APPLY_SITE_BUCKET, settings(NAME, 1, Map.of(LIFECYCLE, StoredPolicyCodec.encode(policy))));
    catalog.call(COMMIT_OBJECT, copy(NAME, "k", "null", "site"));

    var lease = new CatalogLeaseContract.AcquireLease(RetentionContract.LEASE, "test");
    var request =
        new ApplyTransitions(
            catalog
                .call(TransitionContract.LIST_TRANSITION_BUCKETS, new ListTransitionBuckets())
                .buckets()
                .getFirst(),
            catalog.call(CatalogLeaseContract.ACQUIRE_LEASE, lease).epoch());
    var page = catalog.call(TransitionContract.APPLY_TRANSITIONS, request);
    while (page.more()) {
      page = catalog.call(TransitionContract.APPLY_TRANSITIONS, request);
    }

    assertThat(page.warnings()).singleElement().asString().contains("tape does not exist here");
    assertThat(catalog.sql("SELECT count(*) FROM version WHERE storage_class = 'warm'")).isOne();
    assertThat(
            catalog.call(
                RetentionContract.GET_RETENTION_POLICY,
                new RetentionContract.GetRetentionPolicy(NAME)))
        .isEqualTo(policy);
  }

  @Test
  void bucketKeepsItsLockWhileVersionsNeedItAndReplaysToTheSameRows() throws SQLException {
    become("replica");
    var lifecycle = StoredPolicyCodec.encode(RetentionPolicy.DEFAULT);
    var locked = settings(NAME, 1, Map.of(OBJECT_LOCK, "{}", POLICY, "{}", LIFECYCLE, lifecycle));
    assertThat(catalog.call(APPLY_SITE_BUCKET, locked).replaced()).isFalse();
    assertThat(export("").buckets().getFirst())
        .usingRecursiveComparison()
        .ignoringFields("identity")
        .isEqualTo(locked.bucket());
    var before = catalog.call(UPDATE_BUCKET, UpdateBucket.ofSoftDelete(NAME, 900, false));
    assertThat(catalog.call(APPLY_SITE_BUCKET, locked).replaced()).isFalse();
    assertThat(catalog.call(GET_BUCKET, new GetBucket(NAME)).version()).isEqualTo(before.version());
    var id = "a".repeat(32);
    catalog.call(COMMIT_OBJECT, copy(NAME, "k", id, "site"));

    var plain = settings(NAME, 1, Map.of());
    assertThat(catalog.call(APPLY_SITE_BUCKET, plain))
        .matches(applied -> applied.locks() && applied.pending() != null);
    catalog.call(DELETE_REPLICA_OBJECTS, deletion("k", id));
    assertThat(catalog.call(APPLY_SITE_BUCKET, plain).pending()).isNull();
    assertThat(export("").buckets().getFirst())
        .matches(bucket -> bucket.versioning() == null && bucket.documents().isEmpty());

    var gap =
        "('photos', date '2027-01-02', timestamptz '2027-01-01 10:00Z', timestamptz '2027-01-02 11:00Z')";
    catalog.sql("INSERT INTO site_gap VALUES " + gap);
    catalog.call(DELETE_REPLICA_BUCKET, new DeleteBucket(NAME));
    assertFenced(CREATE_BUCKET, new CreateBucket(NAME, null, null, null));
    assertThat(catalog.call(APPLY_SITE_BUCKET, locked).replaced()).isFalse();
    assertThat(catalog.sql("SELECT min(soft_delete_seconds) FROM bucket")).isEqualTo(900);
    assertThat(catalog.sql("SELECT count(*) FROM retained_version")).isOne();
    try (var rebuilt = new CatalogFixture(JsonObject.of("journal", true))) {
      var log =
          catalog.call(CatalogJournalContract.READ_CHANGES, new ReadChanges(0, 1000, 1 << 20));
      rebuilt.call(CatalogJournalContract.REPLAY_CHANGES, new ReplayChanges(log.changes(), false));
      rebuilt.sql("UPDATE journaled_table SET attached = false");
      rebuilt.sql("SELECT count(*) FROM attach_journaled_tables()");
      assertThat(CatalogRebuildIT.dumpTables(rebuilt))
          .isEqualTo(CatalogRebuildIT.dumpTables(catalog));
      assertThat(rebuilt.sql("SELECT is_replica_bucket('photos')::int")).isOne();
      assertThat(
              rebuilt.sql(
                  "SELECT count(*) FROM site_gap WHERE (bucket, day, since, until) = " + gap))
          .isOne();
    }

    for (int i = 0; i < 5; i++) {
      catalog.call(APPLY_SITE_BUCKET, settings("big" + i, 1, Map.of(POLICY, "x".repeat(250_000))));
    }
    assertThat(export("").next()).isEqualTo("big4");
    assertThat(export("big4")).matches(page -> page.buckets().size() == 1 && page.next() == null);
  }
}
