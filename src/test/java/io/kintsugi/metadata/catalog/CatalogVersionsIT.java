package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.HEAD_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_VERSIONS;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogHealContract.CREATE_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_PARTITIONS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_SHARDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.catalog.CatalogContract.ListedVersion;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogHealContract.CreateHealRequest;
import io.kintsugi.contract.catalog.CatalogScanContract.ListPartitions;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// Tests bucket versioning (F6).
class CatalogVersionsIT {
  private static CatalogFixture catalog;
  private static String session;

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    session = catalog.openSession();
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  private static void createBucket(String name, String versioning) {
    catalog.createBucket(name);
    setVersioning(name, versioning);
  }

  private static void setVersioning(String bucket, String versioning) {
    var change = new UpdateBucket(bucket, null, null, null, null, null, versioning);
    assertThat(catalog.call(UPDATE_BUCKET, change).versioning()).isEqualTo(versioning);
  }

  private static DeletedKey delete(String bucket, String key, @Nullable String version) {
    var request = new DeleteKey(key, version, WritePrecondition.NONE);
    return catalog
        .call(DELETE_OBJECTS, new DeleteObjects(bucket, List.of(request)))
        .keys()
        .getFirst();
  }

  private static String current(String bucket, String key) {
    return catalog.call(FIND_OBJECT, new FindObject(bucket, key, null)).versionId();
  }

  private static KintsugiException lookupFailure(
      String bucket, String key, @Nullable String version) {
    return catalog.expectFailure(FIND_OBJECT, new FindObject(bucket, key, version));
  }

  private static List<ListedVersion> versions(String bucket) {
    return catalog
        .call(LIST_VERSIONS, new ListVersions(bucket, "", null, null, null, 1000))
        .versions();
  }

  @Test
  void versionIsRetainedUntilDeletedById() {
    createBucket("kept", "Enabled");
    var first = catalog.put(session, "kept", "k");
    var second = catalog.put(session, "kept", "k");
    assertThat(second.publicId()).isEqualTo(second.versionId());
    assertThat(current("kept", "k")).isEqualTo(second.versionId());
    var old = catalog.call(FIND_OBJECT, new FindObject("kept", "k", first.versionId()));
    assertThat(old.info()).isEqualTo(first.info());
    assertThat(old.segments()).hasSize(1);

    var marker = delete("kept", "k", null).markerId();
    assertThat(lookupFailure("kept", "k", null).details())
        .containsEntry("what", "key")
        .containsEntry("marker", marker);
    assertThat(lookupFailure("kept", "k", marker).details()).containsEntry("what", "delete-marker");
    assertThat(catalog.call(LIST_OBJECTS, new ListObjects("kept", "", null, null, 9)).objects())
        .isEmpty();
    assertThat(catalog.call(LIST_OBJECTS, new ListObjects("kept", "", "/", null, 9)).objects())
        .isEmpty();
    assertThat(versions("kept"))
        .extracting(ListedVersion::publicId)
        .containsExactly(marker, second.versionId(), first.versionId());
    assertThat(versions("kept"))
        .extracting(ListedVersion::latest)
        .containsExactly(true, false, false);

    assertThat(delete("kept", "k", marker).markerId()).isEqualTo(marker);
    assertThat(current("kept", "k")).isEqualTo(second.versionId());
    assertThat(delete("kept", "k", second.versionId()).existed()).isTrue();
    assertThat(current("kept", "k")).isEqualTo(first.versionId());
    assertThat(delete("kept", "k", second.versionId()).existed()).isFalse();
    assertThat(lookupFailure("kept", "k", second.versionId()).detail("what")).isEqualTo("version");
  }

  @Test
  void preexistingObjectBecomesNullVersion() {
    catalog.createBucket("grown");
    var old = catalog.put(session, "grown", "k");
    assertThat(old.publicId()).as("the bucket is unversioned").isNull();
    setVersioning("grown", "Enabled");
    var second = catalog.put(session, "grown", "k");
    assertThat(catalog.call(HEAD_OBJECT, new HeadObject("grown", "k", "null")).versionId())
        .isEqualTo(old.versionId());
    assertThat(catalog.call(HEAD_OBJECT, new HeadObject("grown", "k", "null")).publicId())
        .isEqualTo("null");

    setVersioning("grown", "Suspended");
    var third = catalog.put(session, "grown", "k");
    assertThat(third.publicId()).isEqualTo("null");
    assertThat(lookupFailure("grown", "k", old.versionId()).detail("what"))
        .as("a key has only one null version")
        .isEqualTo("version");
    assertThat(current("grown", "k")).isEqualTo(third.versionId());
    catalog.call(FIND_OBJECT, new FindObject("grown", "k", second.versionId()));

    assertThat(delete("grown", "k", null).markerId()).isEqualTo("null");
    assertThat(lookupFailure("grown", "k", "null").detail("what")).isEqualTo("delete-marker");
    assertThat(versions("grown"))
        .extracting(ListedVersion::publicId)
        .containsExactly("null", second.versionId());
    var fourth = catalog.put(session, "grown", "k");
    assertThat(versions("grown"))
        .as("a null delete marker is overwritten like any null version")
        .extracting(ListedVersion::publicId)
        .containsExactly(fourth.publicId(), second.versionId());
  }

  @Test
  void preconditionsApplyToCurrentVersion() {
    createBucket("conditions", "Enabled");
    var first = catalog.put(session, "conditions", "k");
    catalog.put(session, "conditions", "k");
    var onOld = new WritePrecondition(first.info().etag(), null);
    assertThat(
            catalog
                .expectFailure(
                    COMMIT_OBJECT, catalog.commitRequest(session, "conditions", "k", onOld))
                .code())
        .isEqualTo(FailureCode.PRECONDITION_FAILED);
    var request = new DeleteObjects("conditions", List.of(new DeleteKey("k", null, onOld)));
    assertThat(catalog.call(DELETE_OBJECTS, request).keys().getFirst().failedCode())
        .isEqualTo("PRECONDITION_FAILED");
    delete("conditions", "k", null);
    var absent = new WritePrecondition(null, "*");
    catalog.call(COMMIT_OBJECT, catalog.commitRequest(session, "conditions", "k", absent));
    assertThat(versions("conditions")).hasSize(4);
  }

  @Test
  void deletesSeveralVersionsOfOneKeyInOneRequest() {
    createBucket("bulk", "Enabled");
    var ids = new ArrayList<String>();
    for (int i = 0; i < 4; i++) {
      ids.add(catalog.put(session, "bulk", "k").versionId());
    }
    var deleteKeys =
        List.of(
            new DeleteKey("k", ids.get(3), WritePrecondition.NONE),
            new DeleteKey("k", ids.get(2), WritePrecondition.NONE),
            new DeleteKey("k", ids.get(0), WritePrecondition.NONE),
            new DeleteKey("new", null, WritePrecondition.NONE),
            new DeleteKey("new", null, WritePrecondition.NONE),
            new DeleteKey("k", "ab".repeat(16), WritePrecondition.NONE));
    var responses = catalog.call(DELETE_OBJECTS, new DeleteObjects("bulk", deleteKeys)).keys();
    assertThat(responses)
        .extracting(DeletedKey::existed)
        .containsExactly(true, true, true, false, false, false);
    assertThat(responses.get(3).markerId()).isNotNull().isEqualTo(responses.get(4).markerId());
    assertThat(current("bulk", "k")).isEqualTo(ids.get(1));
    assertThat(versions("bulk")).hasSize(2);

    var both =
        List.of(
            new DeleteKey("k", null, WritePrecondition.NONE),
            new DeleteKey("k", ids.get(1), WritePrecondition.NONE),
            new DeleteKey("new", responses.get(3).markerId(), WritePrecondition.NONE));
    catalog.call(DELETE_OBJECTS, new DeleteObjects("bulk", both));
    assertThat(versions("bulk")).extracting(ListedVersion::deleteMarker).containsExactly(true);
    delete("bulk", "k", versions("bulk").getFirst().publicId());
    assertThat(versions("bulk")).isEmpty();
    catalog.call(DELETE_BUCKET, new DeleteBucket("bulk"));
  }

  @Test
  void bucketWithVersionOrMarkerIsNotEmpty() {
    createBucket("full", "Enabled");
    catalog.put(session, "full", "k");
    delete("full", "k", null);
    var listed = versions("full");
    for (var version : listed) {
      assertThat(catalog.expectFailure(DELETE_BUCKET, new DeleteBucket("full")).detail("what"))
          .isEqualTo("bucket-not-empty");
      delete("full", "k", version.publicId());
    }
    assertThat(listed).hasSize(2);
    catalog.call(DELETE_BUCKET, new DeleteBucket("full"));
  }

  @Test
  void noncurrentVersionsAreScannedCountedAndHealed() {
    createBucket("watched", "Enabled");
    long before = catalog.call(LIST_PARTITIONS, new ListPartitions()).objects();
    var old = catalog.put(session, "watched", "k");
    catalog.put(session, "watched", "k");
    delete("watched", "k", null);
    assertThat(catalog.call(LIST_PARTITIONS, new ListPartitions()).objects()).isEqualTo(before + 2);
    assertThat(isScanned(old)).isTrue();
    var durability =
        catalog.freshDurability().buckets().stream()
            .filter(bucket -> bucket.bucket().equals("watched"))
            .findFirst()
            .orElseThrow();
    assertThat(durability.objects()).isEqualTo(2);
    assertThat(durability.bytes()).isEqualTo(200);
    assertThat(catalog.call(CREATE_HEAL_REQUEST, heal(old.versionId())).versionId())
        .isEqualTo(old.versionId());
    assertThat(catalog.expectFailure(CREATE_HEAL_REQUEST, heal(null)).detail("what"))
        .as("a marker has nothing to heal")
        .isEqualTo("key");
    assertThat(catalog.expectFailure(CREATE_HEAL_REQUEST, heal("null")).detail("what"))
        .isEqualTo("version");

    delete("watched", "k", old.versionId());
    assertThat(isScanned(old)).isFalse();
    assertThat(catalog.call(LIST_PARTITIONS, new ListPartitions()).objects()).isEqualTo(before + 1);
  }

  private static CreateHealRequest heal(@Nullable String version) {
    return new CreateHealRequest(
        "watched", "k", version, Priority.NORMAL, HealMode.ON_DEMAND, 1, 1000);
  }

  private static boolean isScanned(CommitResult version) {
    var partition = StoragePaths.partition(WriteId.parse(version.versionId()));
    return catalog.call(LIST_SHARDS, new ListShards(partition, null, 10_000)).segments().stream()
        .anyMatch(row -> version.versionId().equals(row.versionId()));
  }

  @Test
  void newestVersionIsCurrentAfterConcurrentWritesAndDeletes() {
    createBucket("race", "Enabled");
    for (int round = 0; round < 20; round++) {
      if (round == 10) {
        setVersioning("race", "Suspended");
      }
      var key = "k" + round % 5;
      var existing = versions("race").stream().filter(v -> v.key().equals(key)).toList();
      List<Future<?>> responses = new ArrayList<>();
      for (int i = 0; i < 4; i++) {
        responses.add(
            catalog.bus.request(
                COMMIT_OBJECT,
                catalog.commitRequest(session, "race", key, WritePrecondition.NONE)));
        var request = new DeleteKey(key, null, WritePrecondition.NONE);
        responses.add(
            catalog.bus.request(DELETE_OBJECTS, new DeleteObjects("race", List.of(request))));
      }
      for (var version : existing) {
        var request = new DeleteKey(key, version.publicId(), WritePrecondition.NONE);
        responses.add(
            catalog.bus.request(DELETE_OBJECTS, new DeleteObjects("race", List.of(request))));
      }
      CatalogFixture.await(Future.all(responses));
      assertThat(VersionModel.countInconsistentRows(catalog)).isZero();
    }
  }

  @Test
  void changeLogRecordsVersioningEffects() {
    createBucket("logged", "Enabled");
    catalog.put(session, "logged", "k");
    setVersioning("logged", "Suspended");
    var suspended = catalog.put(session, "logged", "k");
    delete("logged", "k", null);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM change WHERE kind = 'bucket-updated'"
                    + " AND body->>'name' = 'logged' AND body->>'versioning' = 'Suspended'"))
        .isEqualTo(1);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM change WHERE kind = 'object-committed'"
                    + " AND body->>'bucket' = 'logged' AND body->>'nullVersion' = 'false'"
                    + " AND body->>'deletedVersionIds' = '[]'"))
        .isEqualTo(1);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM change c JOIN version v ON v.seq = c.seq"
                    + " WHERE kind = 'delete-marker-added' AND body->>'bucket' = 'logged'"
                    + " AND replace(v.version_id::text, '-', '') = body->>'versionId' AND v.marker"
                    + " AND body->>'nullVersion' = 'true' AND body->'deletedVersionIds'->>0 = '"
                    + suspended.versionId()
                    + "'"))
        .isEqualTo(1);
  }

  @Test
  void rejectsUnknownVersioningStatus() {
    catalog.createBucket("words");
    var change = new UpdateBucket("words", null, null, null, null, null, "Off");
    assertThat(catalog.expectFailure(UPDATE_BUCKET, change).code())
        .isEqualTo(FailureCode.INVALID_REQUEST);
    assertThat(catalog.call(LIST_OBJECTS, new ListObjects("words", "", null, null, 1)).objects())
        .extracting(ListedObject::key)
        .isEmpty();
  }
}
