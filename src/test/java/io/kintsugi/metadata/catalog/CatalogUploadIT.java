package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.HEAD_OBJECT;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.ABORT_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMMIT_PART;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMPLETE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.CREATE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.FIND_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.LIST_PARTS;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.LIST_UPLOADS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Part;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.metadata.catalog.object.MultipartCompleter;
import io.kintsugi.metadata.catalog.recovery.ChangeReplayer;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests multipart uploads from creation to completion (F6).
class CatalogUploadIT {
  private static final long MIB_5 = 5L << 20;
  private static final String MD5_A = "0cc175b9c0f1b6a831c399e269772661";
  private static final String MD5_B = "92eb5ffee6ae2fec3ad71c777531578f";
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

  private static Upload upload(String bucket, String key) {
    return catalog.call(CREATE_UPLOAD, new CreateUpload(bucket, key, CatalogFixture.info(0, "")));
  }

  /// Returns a commit request for a part with two segments.
  private static CommitPart part(Upload upload, int number, long sizeBytes, String etag) {
    var layout = new ErasureLayout(2, 1);
    long half = sizeBytes / 2;
    var segments =
        List.of(
            catalog.segment(session, 0, 0, half, layout),
            catalog.segment(session, 1, half, sizeBytes - half, layout));
    return new CommitPart(
        session,
        upload.bucket(),
        upload.key(),
        upload.uploadId(),
        number,
        sizeBytes,
        etag,
        segments,
        null);
  }

  private static CompleteUpload complete(Upload upload, PartRef... parts) {
    return new CompleteUpload(
        upload.bucket(),
        upload.key(),
        upload.uploadId(),
        List.of(parts),
        WritePrecondition.NONE,
        null,
        null,
        null,
        null);
  }

  @Test
  void completionReassignsPartSegmentsToObject() {
    catalog.createBucket("complete");
    var before = catalog.put(session, "complete", "k");
    var upload = upload("complete", "k");
    var first = part(upload, 1, MIB_5, MD5_A);
    var second = part(upload, 7, 10, MD5_B);
    catalog.call(COMMIT_PART, second);
    catalog.call(COMMIT_PART, first);
    catalog.call(COMMIT_PART, part(upload, 9, 10, MD5_B));
    var request =
        complete(upload, new PartRef(1, MD5_A.toUpperCase(Locale.ROOT)), new PartRef(7, MD5_B));
    var committed = catalog.call(COMPLETE_UPLOAD, request);
    // (printf of both MD5s) | xxd -r -p | md5sum
    assertThat(committed.info().etag()).isEqualTo("96e024ba2074fe77e8e965ba43a704be-2");
    assertThat(committed.versionId()).isEqualTo(first.segments().getFirst().writeId());
    assertThat(committed.seq()).isGreaterThan(before.seq());

    var entry = catalog.call(FIND_OBJECT, new FindObject("complete", "k", null));
    assertThat(entry.info().sizeBytes()).isEqualTo(MIB_5 + 10);
    assertThat(entry.info().contentType()).isEqualTo("text/plain");
    assertThat(entry.info().metadata()).containsEntry("colour", "blau");
    assertThat(entry.segments()).extracting(Segment::ordinal).containsExactly(0, 1, 2, 3);
    assertThat(entry.segments())
        .extracting(Segment::offset)
        .containsExactly(0L, MIB_5 / 2, MIB_5, MIB_5 + 5);
    var written = new ArrayList<>(first.segments());
    written.addAll(second.segments());
    assertThat(entry.segments())
        .extracting(Segment::writeId)
        .isEqualTo(written.stream().map(Segment::writeId).toList());
    assertThat(catalog.call(HEAD_OBJECT, new HeadObject("complete", "k", null)).partSizes())
        .containsExactly(MIB_5, 10L);

    assertThat(catalog.call(COMPLETE_UPLOAD, request)).isEqualTo(committed);
    assertThat(
            catalog.expectFailure(COMPLETE_UPLOAD, complete(upload, new PartRef(1, MD5_A))).code())
        .isEqualTo(FailureCode.NOT_FOUND);
    assertThat(catalog.expectFailure(COMMIT_PART, part(upload, 2, 10, MD5_B)).detail("what"))
        .isEqualTo("upload");
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM segment WHERE live AND owner_id NOT IN (SELECT version_id"
                    + " FROM object) AND owner_id NOT IN (SELECT part_id FROM part)"))
        .isZero();
  }

  @Test
  @DisplayName("A range lookup returns only the segments that overlap the range")
  void rangeLookupReturnsOnlyOverlappingSegments() {
    catalog.createBucket("pieces");
    var upload = upload("pieces", "k");
    catalog.call(COMMIT_PART, part(upload, 1, MIB_5, MD5_A));
    catalog.call(COMMIT_PART, part(upload, 2, 10, MD5_B));
    catalog.call(COMPLETE_UPLOAD, complete(upload, new PartRef(1, MD5_A), new PartRef(2, MD5_B)));
    assertThat(segmentsInRange(null, null, null)).containsExactly(0, 1, 2, 3);
    assertThat(segmentsInRange(0L, 0L, null)).containsExactly(0);
    assertThat(segmentsInRange(MIB_5 / 2 - 1, MIB_5 / 2, null)).containsExactly(0, 1);
    assertThat(segmentsInRange(MIB_5, MIB_5 + 4, null)).containsExactly(2);
    assertThat(segmentsInRange(MIB_5 + 5, Long.MAX_VALUE, null)).containsExactly(3);
    assertThat(segmentsInRange(MIB_5 + 4, null, null)).containsExactly(2, 3);
    assertThat(segmentsInRange(null, null, 5L)).containsExactly(3);
    assertThat(segmentsInRange(null, null, Long.MAX_VALUE)).containsExactly(0, 1, 2, 3);
  }

  private static List<Integer> segmentsInRange(
      @Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    var range = new ByteRange(first, last, suffixBytes);
    return catalog
        .call(FIND_OBJECT, new FindObject("pieces", "k", null, range, null))
        .segments()
        .stream()
        .map(Segment::ordinal)
        .toList();
  }

  @Test
  void invalidPartListIsRejectedWithReason() {
    catalog.createBucket("refused");
    var upload = upload("refused", "k");
    catalog.call(COMMIT_PART, part(upload, 1, MIB_5 - 1, MD5_A));
    catalog.call(COMMIT_PART, part(upload, 2, 10, MD5_B));
    assertThat(rejectionReason(complete(upload, new PartRef(2, MD5_B), new PartRef(1, MD5_A))))
        .isEqualTo("invalid-part-order");
    assertThat(rejectionReason(complete(upload, new PartRef(1, MD5_B)))).isEqualTo("invalid-part");
    assertThat(rejectionReason(complete(upload, new PartRef(3, MD5_B)))).isEqualTo("invalid-part");
    assertThat(rejectionReason(complete(upload))).isEqualTo("invalid-part");
    assertThat(rejectionReason(complete(upload, new PartRef(1, MD5_A), new PartRef(2, MD5_B))))
        .isEqualTo("entity-too-small");
    catalog.call(COMPLETE_UPLOAD, complete(upload, new PartRef(2, MD5_B)));
  }

  private static String rejectionReason(CompleteUpload request) {
    var failure = catalog.expectFailure(COMPLETE_UPLOAD, request);
    assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    return String.valueOf(failure.detail("what"));
  }

  @Test
  void rewrittenPartReplacesPrevious() {
    catalog.createBucket("again");
    var upload = upload("again", "k");
    var old = part(upload, 1, 20, MD5_A);
    var first = catalog.call(COMMIT_PART, old);
    assertThat(catalog.call(COMMIT_PART, old)).isEqualTo(first);
    var replacement = catalog.call(COMMIT_PART, part(upload, 1, 30, MD5_B));
    catalog.call(COMMIT_PART, part(upload, 2, 5, MD5_A));
    var parts = catalog.call(LIST_PARTS, new ListParts("again", "k", upload.uploadId(), 0, 1));
    assertThat(parts.parts()).containsExactly(replacement);
    assertThat(parts.truncated()).isTrue();
    assertThat(
            catalog.call(LIST_PARTS, new ListParts("again", "k", upload.uploadId(), 1, 1)).parts())
        .extracting(Part::number)
        .containsExactly(2);
    var dead =
        catalog.sql(
            "SELECT count(*) FROM segment WHERE NOT live AND write_id IN ("
                + "'"
                + old.segments().get(0).writeId()
                + "', '"
                + old.segments().get(1).writeId()
                + "')");
    assertThat(dead).isEqualTo(2);
  }

  @Test
  void concurrentPartRewritesLeakNoSegments() throws Exception {
    catalog.createBucket("at-once");
    var upload = upload("at-once", "k");
    catalog.call(COMMIT_PART, part(upload, 1, 20, MD5_A));
    var writes = new ArrayList<Future<Part>>();
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute(
          "SELECT 1 FROM part WHERE upload_id = '" + upload.uploadId() + "' FOR UPDATE");
      for (int size = 30; size < 33; size++) {
        writes.add(catalog.bus.request(COMMIT_PART, part(upload, 1, size, MD5_B)));
      }
      catalog.awaitLockWaiters(writes.size());
      connection.rollback();
    }
    writes.forEach(CatalogFixture::await);
    assertThat(
            catalog.sql("SELECT count(*) FROM part WHERE upload_id = '" + upload.uploadId() + "'"))
        .isEqualTo(1);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM segment WHERE live AND owner_id NOT IN (SELECT version_id"
                    + " FROM object) AND owner_id NOT IN (SELECT part_id FROM part)"))
        .isZero();
  }

  private static Future<Void> commitParts(
      Upload upload, int number, AtomicInteger parts, int limit) {
    return parts.incrementAndGet() > limit
        ? Future.succeededFuture()
        : catalog
            .bus
            .request(COMMIT_PART, part(upload, number, 20, MD5_A))
            .compose(_ -> commitParts(upload, number, parts, limit));
  }

  @Test
  @DisplayName("F6: continuous part uploads do not block object commits")
  void continuousPartCommitsDoNotStarveRenewal() {
    catalog.createBucket("stream");
    var upload = upload("stream", "k");
    var parts = new AtomicInteger();
    int limit = 800;
    var streams =
        IntStream.range(1, 33)
            .mapToObj(number -> commitParts(upload, number, parts, limit))
            .toList();
    Awaitility.await().until(() -> parts.get() > 100);
    catalog.call(CatalogContract.RENEW_SESSION, new RenewSession(session, 0));
    catalog.put(session, "stream", "a");
    assertThat(parts).hasValueLessThan(400);
    streams.forEach(CatalogFixture::await);
  }

  @Test
  @DisplayName("F6: the cost of completing an upload is independent of other uploads")
  void completionDoesNotScanOtherUploads() throws SQLException {
    catalog.sql(
        "INSERT INTO segment (write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k,"
            + " m, footer_bytes, footer_sha256, shard_sha256, shard_bytes, live) SELECT"
            + " gen_random_uuid(), gen_random_uuid(), 1, 1, 0, 10, 1, 1, 9, 'a', 'a', 9, false FROM"
            + " generate_series(1, 20000)");
    var plans = new QueryPlanProbe(catalog);
    var parts = "array_fill(gen_random_uuid(), ARRAY[100])";
    var reassignRows =
        plans.rowsTouched(
            MultipartCompleter.REASSIGN_SEGMENTS,
            "uuid, uuid[], int[], bigint[]",
            "gen_random_uuid(), "
                + parts
                + ", array_fill(0, ARRAY[100]), array_fill(0::bigint, ARRAY[100])");
    var markDeadRows =
        plans.rowsTouched(
            "WITH deleted AS (SELECT unnest($1) AS id, now() AS at)"
                + ChangeReplayer.MARK_SEGMENTS_DEAD,
            "uuid[]",
            parts);
    assertThat(reassignRows).isLessThan(2_000);
    assertThat(markDeadRows).isLessThan(2_000);
  }

  @Test
  void concurrentWideRangesOfOneVersionEachGetTheirOwnSegments() {
    long partBytes = 400L << 20;
    catalog.createBucket("wide");
    var upload = upload("wide", "k");
    catalog.call(COMMIT_PART, part(upload, 1, partBytes, MD5_A));
    catalog.call(COMMIT_PART, part(upload, 2, partBytes, MD5_B));
    catalog.call(COMPLETE_UPLOAD, complete(upload, new PartRef(1, MD5_A), new PartRef(2, MD5_B)));

    IntStream.range(0, 40)
        .parallel()
        .forEach(i -> {
          long first = i % 3 * partBytes / 2;
          var range = new ByteRange(first, first + partBytes - 1, null);
          assertThat(
                  catalog
                      .call(FIND_OBJECT, new FindObject("wide", "k", null, range, null))
                      .segments())
              .extracting(Segment::ordinal)
              .containsExactly(i % 3, i % 3 + 1);
        });
  }

  @Test
  void listingOfUploadsOmitsLongValuesAndMetadata() {
    catalog.createBucket("long");
    var values = Map.of("short", "a", "long", "a".repeat(20_000));
    var info = CatalogFixture.info(0, "").withHeaders(values).withAttributes(values);
    catalog.call(CREATE_UPLOAD, new CreateUpload("long", "k", info));

    var page = catalog.call(LIST_UPLOADS, new ListUploads("long", "", null, null, 1));

    assertThat(page.uploads().getFirst().info().headers()).containsOnlyKeys("short");
    assertThat(page.uploads().getFirst().info().attributes()).containsOnlyKeys("short");
    assertThat(info.metadata()).isNotEmpty();
    assertThat(page.uploads().getFirst().info().metadata()).isEmpty();
  }

  @Test
  void uploadsAreListedFoundAndAborted() {
    catalog.createBucket("abort");
    var a = upload("abort", "a");
    var b1 = upload("abort", "b");
    var b2 = upload("abort", "b");
    catalog.call(COMMIT_PART, part(b1, 1, 10, MD5_A));
    var page = catalog.call(LIST_UPLOADS, new ListUploads("abort", "", null, null, 2));
    assertThat(page.uploads()).hasSize(2).extracting(Upload::uploadId).startsWith(a.uploadId());
    assertThat(page.truncated()).isTrue();
    var last = page.uploads().getLast();
    var rest =
        catalog.call(LIST_UPLOADS, new ListUploads("abort", "", last.key(), last.uploadId(), 10));
    assertThat(rest.uploads())
        .hasSize(1)
        .extracting(Upload::uploadId)
        .isSubsetOf(b1.uploadId(), b2.uploadId());
    assertThat(catalog.call(FIND_UPLOAD, new FindUpload("abort", "b", b1.uploadId())))
        .isEqualTo(b1);
    assertThat(
            catalog.expectFailure(FIND_UPLOAD, new FindUpload("abort", "x", b1.uploadId())).code())
        .isEqualTo(FailureCode.NOT_FOUND);
    for (var upload : List.of(a, b1, b2, b1)) {
      catalog.call(ABORT_UPLOAD, new AbortUpload("abort", upload.key(), upload.uploadId()));
    }
    assertThat(catalog.expectFailure(COMPLETE_UPLOAD, complete(b1, new PartRef(1, MD5_A))).code())
        .isEqualTo(FailureCode.NOT_FOUND);
    catalog.call(DELETE_BUCKET, new DeleteBucket("abort"));
    assertThat(
            catalog
                .expectFailure(
                    COMMIT_OBJECT,
                    catalog.commitRequest(session, "abort", "k", WritePrecondition.NONE))
                .detail("what"))
        .isEqualTo("bucket");
  }

  @Test
  @DisplayName("F6: deleting an empty bucket aborts its open uploads")
  void deletingBucketAbortsOpenUploads() {
    catalog.createBucket("left");
    var upload = upload("left", "k");
    var part = part(upload, 1, 10, MD5_A);
    catalog.call(COMMIT_PART, part);
    catalog.put(session, "left", "a");
    assertThat(catalog.expectFailure(DELETE_BUCKET, new DeleteBucket("left")).detail("what"))
        .isEqualTo("bucket-not-empty");
    assertThat(
            catalog.call(LIST_PARTS, new ListParts("left", "k", upload.uploadId(), 0, 10)).parts())
        .hasSize(1);

    catalog.call(
        DELETE_OBJECTS,
        new DeleteObjects("left", List.of(new DeleteKey("a", null, WritePrecondition.NONE))));
    catalog.call(DELETE_BUCKET, new DeleteBucket("left"));
    assertThat(catalog.expectFailure(COMMIT_PART, part(upload, 2, 10, MD5_B)).detail("what"))
        .isEqualTo("upload");
    // The part's segments await garbage collection.
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM segment WHERE NOT live AND deleted_at IS NOT NULL AND"
                    + " owner_id = '"
                    + part.segments().getFirst().writeId()
                    + "'::uuid"))
        .isEqualTo(2);
  }
}
