package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.GET_BUCKET_DOCUMENTS;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.SET_BUCKET_DOCUMENT;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.CREATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.GET_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.HEAD_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_VERSIONS;
import static io.kintsugi.contract.catalog.CatalogContract.OPEN_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.RENEW_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogGcContract.GET_VERIFY_STATS;
import static io.kintsugi.contract.catalog.CatalogGcContract.LIST_GARBAGE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.SET_SAFE_MODE;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.GET_JOURNAL_STATE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMMIT_PART;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMPLETE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.CREATE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.FIND_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogScanContract.CREATE_SCAN;
import static io.kintsugi.contract.catalog.CatalogScanContract.FIND_SCAN;
import static io.kintsugi.contract.catalog.CatalogScanContract.SAVE_SCAN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.DocumentDigest;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.catalog.CatalogContract.ListedVersion;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogGcContract.GetVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.ListGarbageShards;
import io.kintsugi.contract.catalog.CatalogGcContract.SetSafeMode;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.CatalogScanContract.CreateScan;
import io.kintsugi.contract.catalog.CatalogScanContract.FindScan;
import io.kintsugi.contract.catalog.CatalogScanContract.SaveScan;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/// The catalog behavior that unit tests rely on. Runs against both the fake and PostgreSQL, so that
/// the two cannot drift apart.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class CatalogConformance {
  private static final String MD5 = "0cc175b9c0f1b6a831c399e269772661";

  private long counter;
  private String bucket = "";
  private String session = "";

  abstract MessageBus bus();

  @BeforeEach
  void createBucketAndSession() {
    bucket = "bucket-" + ++counter;
    call(CREATE_BUCKET, new CreateBucket(bucket, null, null, null));
    session = call(OPEN_SESSION, new OpenSession(bucket, "process-1")).sessionId();
  }

  @Test
  void documentsAreSetByKindAndRemovedWithTheirBucket() {
    var name = bucket + "-documents";
    var get = new GetBucketDocuments(name);
    var setCors = new SetBucketDocument(name, BucketDocumentKind.CORS, "rules");
    assertFails(GET_BUCKET_DOCUMENTS, get, "NOT_FOUND bucket");
    assertFails(SET_BUCKET_DOCUMENT, setCors, "NOT_FOUND bucket");
    call(
        CREATE_BUCKET,
        new CreateBucket(name, null, null, null, Map.of(BucketDocumentKind.ACL, "private"), null));
    call(SET_BUCKET_DOCUMENT, setCors);
    assertThat(call(GET_BUCKET_DOCUMENTS, get).documents())
        .isEqualTo(Map.of(BucketDocumentKind.ACL, "private", BucketDocumentKind.CORS, "rules"));
    call(SET_BUCKET_DOCUMENT, new SetBucketDocument(name, BucketDocumentKind.ACL, null));
    assertThat(call(GET_BUCKET_DOCUMENTS, get).documents())
        .containsOnlyKeys(BucketDocumentKind.CORS);
    call(DELETE_BUCKET, new DeleteBucket(name));
    call(CREATE_BUCKET, new CreateBucket(name, null, null, null));
    assertThat(call(GET_BUCKET_DOCUMENTS, get).documents()).isEmpty();
  }

  @Test
  void lookupCarriesOnlyTheDigestOfALongDocument() {
    var name = bucket + "-long";
    var kind = BucketDocumentKind.POLICY;
    var text = "\u20ac".repeat(100);
    var acl = Map.of(BucketDocumentKind.ACL, "ann;none");
    call(CREATE_BUCKET, new CreateBucket(name, null, null, null, acl, null));
    call(SET_BUCKET_DOCUMENT, new SetBucketDocument(name, kind, "x".repeat(300)));
    call(SET_BUCKET_DOCUMENT, new SetBucketDocument(name, kind, text));

    assertThat(call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments(name)))
        .isEqualTo(
            new StoredBucketDocuments(
                "ann", acl, Map.of(kind, new DocumentDigest(Digests.sha256Hex(text), 300))));
    assertThat(call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments(name, List.of(kind))).documents())
        .containsEntry(kind, text);
  }

  @Test
  void attributeUpdateKeepsOtherAttributesAndEndsWithTheVersion() {
    var initial =
        new UpdateVersionAttributes(
            bucket, "k", null, List.of(), Map.of("owner", "ann", "tag:a", "1"));
    assertFails(UPDATE_VERSION_ATTRIBUTES, initial, "NOT_FOUND key");
    put("k");
    call(UPDATE_VERSION_ATTRIBUTES, initial);
    call(
        UPDATE_VERSION_ATTRIBUTES,
        new UpdateVersionAttributes(bucket, "k", null, List.of("tag:"), Map.of("tag:b", "2")));
    assertThat(call(FIND_OBJECT, new FindObject(bucket, "k", null)).info().attributes())
        .isEqualTo(Map.of("owner", "ann", "tag:b", "2"));
    put("k");
    assertThat(call(HEAD_OBJECT, new HeadObject(bucket, "k", null)).info().attributes()).isEmpty();
  }

  @Test
  void bucketIsUniqueAndDeletableOnlyWhenEmpty() {
    assertFails(CREATE_BUCKET, new CreateBucket(bucket, null, null, null), "CONFLICT bucket");
    put("k");
    assertFails(DELETE_BUCKET, new DeleteBucket(bucket), "CONFLICT bucket-not-empty");
    assertThat(delete("k", null).existed()).isTrue();
    assertThat(delete("k", null).existed()).isFalse();
    call(DELETE_BUCKET, new DeleteBucket(bucket));
    assertFails(GET_BUCKET, new GetBucket(bucket), "NOT_FOUND bucket");
  }

  @Test
  void lookupReturnsCommittedObject() {
    var request = commitRequest("k", WritePrecondition.NONE);
    call(COMMIT_OBJECT, request);
    assertThat(call(FIND_OBJECT, new FindObject(bucket, "k", null)))
        .isEqualTo(
            new ObjectEntry(
                bucket, "k", request.versionId(), request.info(), request.segments(), null));
    assertFails(HEAD_OBJECT, new HeadObject(bucket, "other", null), "NOT_FOUND key");
    assertFails(HEAD_OBJECT, new HeadObject(bucket, "k", nextId()), "NOT_FOUND version");
  }

  @Test
  void retriedCommitDoesNotOverwriteLaterCommit() {
    var request = commitRequest("k", new WritePrecondition(null, "*"));
    var first = call(COMMIT_OBJECT, request);
    var second = put("k");
    assertThat(call(COMMIT_OBJECT, request)).isEqualTo(first);
    assertThat(currentVersion("k")).isEqualTo(second.versionId());
  }

  @Test
  void commitChecksPreconditions() {
    var etag = put("k").info().etag();
    for (var unmet : List.of(new WritePrecondition(null, "*"), new WritePrecondition("x", null))) {
      assertFails(COMMIT_OBJECT, commitRequest("k", unmet), "PRECONDITION_FAILED");
    }
    call(COMMIT_OBJECT, commitRequest("k", new WritePrecondition(etag, null)));
  }

  @Test
  void restartClosesSessionOfPreviousProcess() {
    call(RENEW_SESSION, new RenewSession(session, 0));
    call(OPEN_SESSION, new OpenSession(bucket, "process-2"));
    assertFails(RENEW_SESSION, new RenewSession(session, 0), "CONFLICT session");
    assertFails(COMMIT_OBJECT, commitRequest("k", WritePrecondition.NONE), "CONFLICT session");
    assertFails(CLAIM_HEALS, new ClaimHeals(session, 1, 1000, false, null), "CONFLICT session");
  }

  @Test
  void deleteMarkerHidesVersionsUntilRemoved() {
    put("k");
    call(UPDATE_BUCKET, new UpdateBucket(bucket, null, null, null, null, null, "Enabled"));
    var version = put("k").versionId();
    var marker = delete("k", null).markerId();
    assertThat(call(LIST_VERSIONS, new ListVersions(bucket, "", null, null, null, 9)).versions())
        .extracting(ListedVersion::publicId)
        .containsExactly(marker, version, "null");
    assertFails(HEAD_OBJECT, new HeadObject(bucket, "k", null), "NOT_FOUND key");
    assertFails(HEAD_OBJECT, new HeadObject(bucket, "k", marker), "NOT_FOUND delete-marker");
    delete("k", marker);
    assertThat(currentVersion("k")).isEqualTo(version);
  }

  @Test
  void listingPagesThroughKeysAndCommonPrefixes() {
    List.of("c", "b/2", "b/1", "a").forEach(this::put);
    var first = call(LIST_OBJECTS, new ListObjects(bucket, "", "/", null, 2));
    assertThat(first.objects()).extracting(ListedObject::key).containsExactly("a");
    assertThat(first.commonPrefixes()).containsExactly("b/");
    var second = call(LIST_OBJECTS, new ListObjects(bucket, "", "/", first.nextAfter(), 2));
    assertThat(second.objects()).extracting(ListedObject::key).containsExactly("c");
    assertThat(second.nextAfter()).isNull();
  }

  @Test
  void uploadCompletesOnlyWithValidParts() {
    var id =
        call(CREATE_UPLOAD, new CreateUpload(bucket, "k", CatalogFixture.info(0, ""))).uploadId();
    for (int number = 1; number <= 2; number++) {
      call(
          COMMIT_PART,
          new CommitPart(session, bucket, "k", id, number, 100, MD5, segments(), null));
    }
    assertFails(COMPLETE_UPLOAD, completion(id, 3), "INVALID_REQUEST invalid-part");
    assertFails(COMPLETE_UPLOAD, completion(id, 1, 2), "INVALID_REQUEST entity-too-small");
    assertThat(call(COMPLETE_UPLOAD, completion(id, 2)).info().etag()).endsWith("-1");
    assertThat(call(HEAD_OBJECT, new HeadObject(bucket, "k", null)).partSizes())
        .containsExactly(100L);
    assertFails(FIND_UPLOAD, new FindUpload(bucket, "k", id), "NOT_FOUND upload");
  }

  @Test
  void scanIsSavedByCompareAndSet() {
    var id = call(CREATE_SCAN, new CreateScan("{}", Priority.NORMAL)).scanId();
    var saved = call(SAVE_SCAN, new SaveScan(id, 1, ScanState.COMPLETED, "{}", List.of()));
    assertThat(saved.ended()).isNotNull();
    assertFails(SAVE_SCAN, new SaveScan(id, 1, ScanState.FAILED, "{}", List.of()), "CONFLICT scan");
    assertThat(call(FIND_SCAN, new FindScan(id))).isEqualTo(saved);
  }

  @Test
  void garbageIsListedOnlyUnderCurrentLease() {
    long epoch = call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "node")).epoch();
    assertThat(
            call(LIST_GARBAGE_SHARDS, new ListGarbageShards(epoch, "a", "i", 0, 1, false)).shards())
        .isEmpty();
    assertFails(
        LIST_GARBAGE_SHARDS,
        new ListGarbageShards(epoch + 1, "a", "i", 0, 1, false),
        "CONFLICT lease");
  }

  @Test
  void safeModePersistsUntilCleared() {
    call(SET_SAFE_MODE, new SetSafeMode("a", "damage"));
    assertThat(call(GET_VERIFY_STATS, new GetVerifyStats("a")).safeModeReason())
        .isEqualTo("damage");
    call(SET_SAFE_MODE, new SetSafeMode("a", null));
    assertThat(call(GET_VERIFY_STATS, new GetVerifyStats("a")).safeModeReason()).isNull();
  }

  @Test
  void readPastEndOfChangeLogDetectsRollback() {
    var unfence = new SetFence(FenceCode.READY, null, null);
    call(SET_FENCE, unfence);
    long seq = call(GET_JOURNAL_STATE, new GetJournalState()).seq();
    assertThat(call(READ_CHANGES, new ReadChanges(seq, 1, 1000)).changes()).isEmpty();
    try {
      assertFails(READ_CHANGES, new ReadChanges(seq + 1, 1, 1000), "UNAVAILABLE catalog-behind");
    } finally {
      call(SET_FENCE, unfence);
    }
  }

  private <Q extends Record, A extends Record> A call(RpcMethod<Q, A> method, Q request) {
    return CatalogFixture.await(bus().request(method, request));
  }

  /// @param expected the failure code, followed by the reason if there is one
  private <Q extends Record> void assertFails(RpcMethod<Q, ?> method, Q request, String expected) {
    assertThatThrownBy(() -> call(method, request))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> {
              var reason = failure.detail("what");
              assertThat(failure.code() + (reason == null ? "" : " " + reason)).isEqualTo(expected);
            });
  }

  private String nextId() {
    return session + "%016x".formatted(++counter);
  }

  private List<Segment> segments() {
    var digest = "ab".repeat(32);
    var locations =
        List.of(new ShardLocation(0, nextId(), "a", CatalogFixture.ORIGIN_INCARNATION, true));
    return List.of(
        new Segment(
            0,
            nextId(),
            0,
            100,
            new ErasureLayout(1, 0),
            10,
            digest,
            List.of(digest),
            200,
            locations));
  }

  private CommitObject commitRequest(String key, WritePrecondition condition) {
    return CatalogFixture.commitRequest(session, bucket, key, condition, segments());
  }

  private CommitResult put(String key) {
    return call(COMMIT_OBJECT, commitRequest(key, WritePrecondition.NONE));
  }

  private String currentVersion(String key) {
    return call(HEAD_OBJECT, new HeadObject(bucket, key, null)).versionId();
  }

  private DeletedKey delete(String key, @Nullable String versionId) {
    var keys = List.of(new DeleteKey(key, versionId, WritePrecondition.NONE));
    return call(DELETE_OBJECTS, new DeleteObjects(bucket, keys)).keys().getFirst();
  }

  private CompleteUpload completion(String uploadId, int... numbers) {
    var parts = IntStream.of(numbers).mapToObj(number -> new PartRef(number, MD5)).toList();
    return new CompleteUpload(
        bucket, "k", uploadId, parts, WritePrecondition.NONE, null, null, null, null);
  }
}
