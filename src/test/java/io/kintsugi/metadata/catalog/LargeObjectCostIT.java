package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.ListingIndexUpgrade;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.SampleVerification;
import io.kintsugi.contract.catalog.CatalogContract.VerificationSample;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionContract.ExpiredItem;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionRule;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// Tests that the catalog's work and pages do not grow with the number of parts of its objects.
class LargeObjectCostIT {
  private static final int OBJECTS = 6;
  private static final int PARTS = 3_000;
  private static final long PART_BYTES = 20 << 20;

  private static CatalogFixture catalog;

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    addObjects("backups", PARTS, PART_BYTES);
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  /// Adds the keys `1` and up. The last part of each was written first.
  private static void addObjects(String bucket, int parts, long partBytes) {
    catalog.createBucket(bucket);
    catalog.sql(
        """
        CREATE TEMP TABLE p AS
        SELECT bucket_id, o, i, md5(name || o || '.0')::uuid AS owner, md5(name || o || '.' || i)::uuid AS id
          FROM bucket, generate_series(1, %2$d) o, generate_series(0, %3$d - 1) i WHERE name = '%1$s';
        INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                             created, segments, part_sizes)
        SELECT id, bucket_id, o, o, %3$d * %4$d::bigint, '', '{}', '{}', 'epoch', %3$d,
               array_fill(%4$d, ARRAY[%3$d]) FROM p WHERE i = 0;
        INSERT INTO object SELECT bucket_id, o, id, %3$d * %4$d::bigint, '', 'epoch' FROM p WHERE i = 0;
        INSERT INTO segment SELECT id, owner, 0, i, i * %4$d::bigint, %4$d, 1, 0, 0, '', '', 1,
                                   now() - i * interval '1 second' FROM p;
        INSERT INTO location SELECT id, 0, id, 'o0', 'aa', NULL, 0, 1, 'durable' FROM p;
        DROP TABLE p
        """
            .formatted(bucket, OBJECTS, parts, partBytes));
  }

  private static BucketDurability durability() {
    return catalog.freshDurability().buckets().getFirst();
  }

  @Test
  void reportsReadFewParts() {
    assertThat(
            catalog.rowsRead(
                "location", () -> assertThat(durability().objects()).isEqualTo(OBJECTS)))
        .as("the first count reads each object once")
        .isLessThan(3L * OBJECTS * PARTS);
    catalog.sql("SELECT 1 FROM queue_recount(ARRAY(SELECT version_id FROM version))");
    assertThat(durability().oldestIsVerified()).isFalse();
    assertThat(catalog.sql("SELECT count(*) FROM recount_queue")).isZero();

    catalog.sql("INSERT INTO coverage VALUES (0, 'o0', 'deep', now())");
    await().atMost(Duration.ofMinutes(1)).until(() -> durability().oldestIsVerified());

    Runnable report =
        () -> {
          durability();
          var samples =
              catalog.call(CatalogContract.SAMPLE_VERIFICATION, new SampleVerification(null));
          assertThat(samples.byBucket())
              .containsEntry("backups", new VerificationSample(OBJECTS, OBJECTS));
        };
    assertThat(catalog.rowsRead("segment", report)).isLessThan(200);
  }

  @Test
  void rangedReadFindsItsSegmentsWithoutReadingTheOthers() {
    for (int part : new int[] {0, 1, 1_234, PARTS - 2}) {
      assertThat(ordinals("backups", part * PART_BYTES, (part + 1) * PART_BYTES - 1))
          .containsExactly(part);
      assertThat(ordinals("backups", (part + 1) * PART_BYTES - 1, (part + 1) * PART_BYTES))
          .containsExactly(part, part + 1);
    }
    assertThat(ordinals("backups", 0, Long.MAX_VALUE)).hasSize(PARTS);
    assertThat(catalog.rowsRead("segment", () -> ordinals("backups", 1L << 32, 1L << 32)))
        .isLessThan(100);
  }

  @Test
  void headReturnsPartSizesThatABatchOmits() {
    assertThat(
            catalog
                .call(CatalogContract.HEAD_OBJECT, new HeadObject("backups", "1", null))
                .partSizes())
        .hasSize(PARTS);
  }

  @Test
  void readFailsIfASegmentIsLost() {
    addObjects("lost", 3, PART_BYTES);
    catalog.sql("DELETE FROM segment WHERE write_id = md5('lost1.1')::uuid");

    assertThatThrownBy(() -> ordinals("lost", 0, Long.MAX_VALUE))
        .hasMessageContaining("The database is damaged");
    catalog.call(CatalogJournalContract.SET_FENCE, new SetFence(FenceCode.READY, null, null));
  }

  private static List<Integer> ordinals(String bucket, long first, long last) {
    var request = new FindObject(bucket, "1", null, new ByteRange(first, last, null), null);
    return catalog.call(CatalogContract.FIND_OBJECT, request).segments().stream()
        .map(Segment::ordinal)
        .toList();
  }

  @Test
  void snapshotFetchesLargeRowsOneByOne() {
    catalog.sql(
        "INSERT INTO bucket_document SELECT 'b', n, repeat('x', 300000) FROM generate_series(1, 9) n");
    Runnable firstPage =
        () -> {
          var created = catalog.call(CatalogJournalContract.CREATE_SNAPSHOT, new CreateSnapshot());
          var request = new ReadSnapshot(created.snapshotId(), 0, 1_000, 100_000);
          catalog.call(CatalogJournalContract.READ_SNAPSHOT, request);
        };

    assertThat(catalog.rowsRead("bucket_document", firstPage)).isOne();
  }

  @Test
  void hugeObjectsAreDeletedInSeveralTransactions() {
    addObjects("deleted", 2, 30L << 30);
    var keys =
        Stream.of("3", "1", "2").map(key -> new DeleteKey(key, null, WritePrecondition.NONE));

    var result =
        catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects("deleted", keys.toList()));

    assertThat(result.keys()).extracting(DeletedKey::key).containsExactly("3", "1", "2");
    assertThat(catalog.sql("SELECT count(DISTINCT deleted_at) FROM segment")).isEqualTo(3);
  }

  @Test
  void bucketWithManyPartsIsDeletedInSeveralTransactions() {
    catalog.createBucket("parts");
    catalog.sql(
        """
        INSERT INTO upload SELECT gen_random_uuid(), bucket_id, n, NULL, '{}', '{}'
          FROM bucket, generate_series(1, 3) n WHERE name = 'parts';
        INSERT INTO part SELECT upload_id, n, gen_random_uuid(), 0, '', 1
          FROM upload, generate_series(1, 5000) n;
        INSERT INTO bucket_usage SELECT DISTINCT bucket_id, 0, 0, 0, 0, 3, 15000 FROM upload
        """);

    catalog.call(CatalogContract.DELETE_BUCKET, new DeleteBucket("parts"));

    assertThat(catalog.sql("SELECT count(*) FROM part")).isZero();
    assertThat(catalog.sql("SELECT count(DISTINCT xmin::text) FROM upload")).isEqualTo(2);
  }

  @Test
  void expiryPageEndsAfterAFewHugeObjects() {
    var rules =
        List.of(new RetentionRule("r", true, "", 1_000L, null, 0, false, null, null, null, false));
    var pages = new ArrayList<String>();
    SweepCursor after = null;
    do {
      var request = new ExpirePage("backups", SweepPhase.CURRENT, after, 0, rules);
      var page = catalog.call(RetentionContract.EXPIRE_PAGE, request);
      pages.add(page.items().stream().map(ExpiredItem::key).collect(Collectors.joining()));
      after = page.next();
    } while (after != null);

    assertThat(pages).containsExactly("12", "34", "56");
  }

  @Test
  void listingReadsOnlyTheIndexThatAnUpgradeBuilds() {
    catalog.createBucket("listed");
    catalog.sql(
        """
        INSERT INTO object SELECT bucket_id, md5(n::text), gen_random_uuid(), 0, md5(''), now()
          FROM bucket, generate_series(1, 5000) n WHERE name = 'listed';
        DROP INDEX object_listing, version_time, version_data, version_former_name;
        CREATE INDEX object_listed ON object (bucket_id, key) WHERE NOT marker
        """);
    CatalogFixture.onSameDatabase(catalog).close();
    await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> catalog.sql("SELECT count(*) WHERE " + ListingIndexUpgrade.IS_DUE) == 0);
    var longestKey = new byte[768];
    new Random(1).nextBytes(longestKey);
    catalog.put(catalog.openSession(), "listed", Base64.getEncoder().encodeToString(longestKey));
    catalog.sql("VACUUM ANALYZE object");

    for (var delimiter : List.of("", "/")) {
      var request = new ListObjects("listed", "", delimiter, null, 1_000);
      assertThat(
              catalog.rowsRead("object", () -> catalog.call(CatalogContract.LIST_OBJECTS, request)))
          .isLessThan(100);
    }
  }
}
