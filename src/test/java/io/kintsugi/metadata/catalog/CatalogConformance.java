package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.FIND_PUBLIC_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.GET_BUCKET_DOCUMENTS;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.SET_BUCKET_DOCUMENT;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES;
import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.CREATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.GET_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.HEAD_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_BUCKETS;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_VERSIONS;
import static io.kintsugi.contract.catalog.CatalogContract.OPEN_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.RENEW_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogGcContract.CLASSIFY_ORPHANS;
import static io.kintsugi.contract.catalog.CatalogGcContract.CONFIRM_DELETED;
import static io.kintsugi.contract.catalog.CatalogGcContract.DISCARD_SHARDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.GET_VERIFY_STATS;
import static io.kintsugi.contract.catalog.CatalogGcContract.LIST_GARBAGE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_ORPHAN_RESULTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_PACKS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_QUARANTINE;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.SET_SAFE_MODE;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.COMPLETE_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.COMPLETE_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.RENEW_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.CREATE_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FIND_UNKNOWN_VERSIONS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FIND_UNKNOWN_WRITES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.GET_JOURNAL_STATE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.LOAD_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.RESTORE_TABLES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.TRUNCATE_CHANGES;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.ABORT_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMMIT_PART;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMPLETE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.CREATE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.FIND_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.LIST_PARTS;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.LIST_UPLOADS;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.SWAP_SEGMENT;
import static io.kintsugi.contract.catalog.CatalogScanContract.CREATE_SCAN;
import static io.kintsugi.contract.catalog.CatalogScanContract.FIND_SCAN;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_SCANS;
import static io.kintsugi.contract.catalog.CatalogScanContract.RECORD_ORPHAN_CANDIDATES;
import static io.kintsugi.contract.catalog.CatalogScanContract.SAVE_SCAN;
import static io.kintsugi.contract.catalog.CatalogStorageClassContract.LIST_STORAGE_CLASSES;
import static io.kintsugi.contract.catalog.CatalogStorageClassContract.PUT_STORAGE_CLASS;
import static io.kintsugi.contract.catalog.CatalogStorageClassContract.REMOVE_STORAGE_CLASS;
import static io.kintsugi.contract.origin.CatalogOutageContract.LIST_OUTAGES;
import static io.kintsugi.contract.origin.CatalogOutageContract.MARK_LOST;
import static io.kintsugi.contract.origin.CatalogOutageContract.RECORD_OUTAGES;
import static io.kintsugi.contract.origin.CatalogOutageContract.TRIM_SHARDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.DocumentDigest;
import io.kintsugi.contract.catalog.CatalogAttributeContract.FindPublicObjects;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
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
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.catalog.CatalogContract.ListedVersion;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogGcContract.ClassifyOrphans;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmDeleted;
import io.kintsugi.contract.catalog.CatalogGcContract.DiscardShards;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.GetVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.ListGarbageShards;
import io.kintsugi.contract.catalog.CatalogGcContract.OrphanClassification;
import io.kintsugi.contract.catalog.CatalogGcContract.QuarantinedFile;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordOrphanResults;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordPacks;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordQuarantine;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogGcContract.SealedPack;
import io.kintsugi.contract.catalog.CatalogGcContract.SegmentsRetired;
import io.kintsugi.contract.catalog.CatalogGcContract.SetSafeMode;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.HealedSegment;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknownWrites;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.catalog.CatalogScanContract.CreateScan;
import io.kintsugi.contract.catalog.CatalogScanContract.FindScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ListScans;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordOrphanCandidates;
import io.kintsugi.contract.catalog.CatalogScanContract.SaveScan;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.RemoveStorageClass;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.CatalogOutageContract.ListOutages;
import io.kintsugi.contract.origin.CatalogOutageContract.MarkLost;
import io.kintsugi.contract.origin.CatalogOutageContract.Outage;
import io.kintsugi.contract.origin.CatalogOutageContract.RecordOutages;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimShards;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/// The catalog behavior that unit tests rely on. Runs against both the fake and PostgreSQL, so that
/// the two cannot drift apart. The catalog must have no grace periods.
///
/// The tests share one catalog, but each has its own bucket, session and origins.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class CatalogConformance {
  private static final String MD5 = "0cc175b9c0f1b6a831c399e269772661";

  private static final String INCARNATION = CatalogFixture.ORIGIN_INCARNATION;
  private static final HealResult HEALED = new HealResult(true, 1, 2, 1, null, List.of());

  /// The addresses that the tests have called.
  final Set<String> calledAddresses = new HashSet<>();

  private long counter;
  private String bucket = "";
  private String session = "";

  // New segments have shard 0 on `first` and shard 1 on `second`.
  private String first = "";
  private String second = "";
  private String spare = "";

  abstract MessageBus bus();

  /// Makes an origin ready, with the incarnation of [CatalogFixture].
  abstract void addOrigin(String id);

  /// Appends this many changes to the change log.
  abstract void commitChanges(int count);

  @BeforeEach
  void createBucketAndSession() {
    bucket = "bucket-" + ++counter;
    first = bucket + "-a";
    second = bucket + "-b";
    spare = bucket + "-c";
    setFence(FenceCode.READY);
    List.of(first, second, spare).forEach(this::addOrigin);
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
  void storageClassIsSavedByVersionAndRemovedOnlyWhenUnused() {
    var wanted =
        StorageClass.of("Fast", List.of(first, second), new ErasureLayout(1, 1))
            .withS3Names(List.of("onezone_ia"))
            .withOverflow(new StorageClass.Overflow("standard", 80))
            .withUsers(List.of("ann"));
    var saved = call(PUT_STORAGE_CLASS, new PutStorageClass(wanted));
    assertThat(saved).isEqualTo(wanted.withVersion(1));
    assertThat(call(LIST_STORAGE_CLASSES, new ListStorageClasses()).classes())
        .containsExactly(saved);
    assertFails(PUT_STORAGE_CLASS, new PutStorageClass(wanted), "PRECONDITION_FAILED");

    assertFails(
        UPDATE_BUCKET,
        UpdateBucket.ofStorageClass(bucket, "slow"),
        "INVALID_REQUEST storage-class");
    call(UPDATE_BUCKET, UpdateBucket.ofStorageClass(bucket, "ONEZONE_IA"));
    assertThat(call(GET_BUCKET, new GetBucket(bucket)).storageClass()).isEqualTo("fast");
    var remove = new RemoveStorageClass("FAST");
    assertFails(REMOVE_STORAGE_CLASS, remove, "CONFLICT storage-class");
    assertThat(call(UPDATE_BUCKET, UpdateBucket.ofStorageClass(bucket, "standard")).storageClass())
        .isEqualTo(StorageClass.STANDARD);

    var segments = segments().stream().map(segment -> segment.withStorageClass("fast")).toList();
    call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(session, bucket, "k", WritePrecondition.NONE, segments));
    assertThat(call(FIND_OBJECT, new FindObject(bucket, "k", null)).segments()).isEqualTo(segments);
    assertThat(call(HEAD_OBJECT, new HeadObject(bucket, "k", null)).info().headers())
        .containsEntry(StoredHeaders.STORAGE_CLASS, "fast");
    assertFails(REMOVE_STORAGE_CLASS, remove, "CONFLICT storage-class");

    delete("k", null);
    call(REMOVE_STORAGE_CLASS, remove);
    assertFails(REMOVE_STORAGE_CLASS, remove, "NOT_FOUND storage-class");
    assertThat(call(LIST_STORAGE_CLASSES, new ListStorageClasses()).classes()).isEmpty();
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
        .usingRecursiveComparison()
        .ignoringFields("namedAt")
        .isEqualTo(
            new StoredBucketDocuments(
                "ann",
                acl,
                Map.of(kind, new DocumentDigest(Digests.sha256Hex(text), 300)),
                null,
                null));
    assertThat(call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments(name, List.of(kind))).documents())
        .containsEntry(kind, text);
  }

  @Test
  void publicObjectIsFoundByTheStampOfItsAclUntilItIsReplaced() {
    put("k");
    var acl = Map.of("acl", "ann=READ,AllUsers@5f=READ");
    call(UPDATE_VERSION_ATTRIBUTES, new UpdateVersionAttributes(bucket, "k", null, List.of(), acl));
    assertThat(call(FIND_PUBLIC_OBJECTS, new FindPublicObjects(bucket, "@5f")).exist()).isTrue();
    assertThat(call(FIND_PUBLIC_OBJECTS, new FindPublicObjects(bucket, "")).exist()).isFalse();
    put("k");
    assertThat(call(FIND_PUBLIC_OBJECTS, new FindPublicObjects(bucket, "@5f")).exist()).isFalse();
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
    assertThat(call(LIST_BUCKETS, new ListBuckets()).buckets())
        .anyMatch(one -> one.name().equals(bucket));
    call(DELETE_BUCKET, new DeleteBucket(bucket));
    assertFails(GET_BUCKET, new GetBucket(bucket), "NOT_FOUND bucket");
    assertFails(DELETE_BUCKET, new DeleteBucket(bucket), "NOT_FOUND bucket");
    assertFails(
        DELETE_OBJECTS,
        new DeleteObjects(bucket, List.of(new DeleteKey("k", null, WritePrecondition.NONE))),
        "NOT_FOUND bucket");
  }

  @Test
  void lookupReturnsCommittedObject() {
    var request = commitRequest("k", WritePrecondition.NONE);
    call(COMMIT_OBJECT, request);
    assertThat(call(FIND_OBJECT, new FindObject(bucket, "k", null)))
        .isEqualTo(
            new ObjectEntry(
                bucket, "k", request.versionId(), request.info(), request.segments(), null, null));
    assertFails(HEAD_OBJECT, new HeadObject(bucket, "other", null), "NOT_FOUND key");
    assertFails(HEAD_OBJECT, new HeadObject(bucket, "k", nextId()), "NOT_FOUND version");
  }

  @Test
  void copyOntoItselfKeepsTheSegmentsAndCanBeRetried() {
    var source = commitRequest("k", WritePrecondition.NONE);
    call(COMMIT_OBJECT, source);
    var copy = new ClientCopy(nextId(), source.info(), WritePrecondition.NONE);
    var version = new SharedVersion("k", source.versionId(), null, copy);
    var request = new ShareVersions(bucket, List.of(version), false);
    var result = call(CatalogRetainedContract.SHARE_VERSIONS, request);

    assertThat(call(CatalogRetainedContract.SHARE_VERSIONS, request)).isEqualTo(result);
    assertThat(currentVersion("k")).isEqualTo(copy.versionId());
    assertThat(call(FIND_OBJECT, new FindObject(bucket, "k", null)).segments())
        .isEqualTo(source.segments());
  }

  @Test
  void retriedCommitDoesNotOverwriteLaterCommit() {
    var request = commitRequest("k", new WritePrecondition(null, "*"));
    var result = call(COMMIT_OBJECT, request);
    var later = put("k");

    assertThat(call(COMMIT_OBJECT, request)).isEqualTo(result);
    assertThat(currentVersion("k")).isEqualTo(later.versionId());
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
    var page = call(LIST_OBJECTS, new ListObjects(bucket, "", "/", null, 2));
    assertThat(page.objects()).extracting(ListedObject::key).containsExactly("a");
    assertThat(page.commonPrefixes()).containsExactly("b/");
    var lastPage = call(LIST_OBJECTS, new ListObjects(bucket, "", "/", page.nextAfter(), 2));
    assertThat(lastPage.objects()).extracting(ListedObject::key).containsExactly("c");
    assertThat(lastPage.nextAfter()).isNull();
  }

  @Test
  void uploadCompletesOnlyWithValidParts() {
    var id = createUpload();
    for (int number = 1; number <= 2; number++) {
      commit(part(id, number));
    }
    assertFails(COMPLETE_UPLOAD, completion(id), "INVALID_REQUEST invalid-part");
    assertFails(COMPLETE_UPLOAD, completion(id, 2, 1), "INVALID_REQUEST invalid-part-order");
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
    assertThat(call(LIST_SCANS, new ListScans(false, null, 9)).scans()).contains(saved);
    assertThat(call(LIST_SCANS, new ListScans(true, null, 9)).scans()).doesNotContain(saved);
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
    // A read first appends the rows that are queued for the journal.
    readChanges(0);
    long seq = journalState().seq();
    assertThat(call(READ_CHANGES, new ReadChanges(seq, 1, 1000)).changes()).isEmpty();
    try {
      assertFails(READ_CHANGES, new ReadChanges(seq + 1, 1, 1000), "UNAVAILABLE catalog-behind");
    } finally {
      call(SET_FENCE, unfence);
    }
  }

  @Test
  void deleteChecksItsConditionAgainstTheVersionItNames() {
    call(UPDATE_BUCKET, new UpdateBucket(bucket, null, null, null, null, null, "Enabled"));
    var older = put("k");
    var ifCurrent = new WritePrecondition(put("k").info().etag(), null);
    var ifOlder = new WritePrecondition(older.info().etag(), null);

    assertThat(delete(new DeleteKey("k", older.versionId(), ifCurrent)).failedCode())
        .isEqualTo("PRECONDITION_FAILED");
    assertThat(delete(new DeleteKey("other", null, ifCurrent)))
        .isEqualTo(new DeletedKey("other", false, "NOT_FOUND", null, null));
    assertThat(collect(first)).isEmpty();
    assertThat(delete(new DeleteKey("k", older.versionId(), ifOlder)).failedCode()).isNull();
    assertThat(collect(first)).hasSize(1);
    assertThat(delete("other", null).existed()).isFalse();
  }

  @Test
  void lockedVersionIsNotDeleted() {
    bucket += "-locked";
    var lock = StoredPolicyCodec.encode(new ObjectLockConfiguration(null));
    call(
        CREATE_BUCKET,
        new CreateBucket(
            bucket, null, null, null, Map.of(BucketDocumentKind.OBJECT_LOCK, lock), null));
    var version = put("k").versionId();
    var hold = Map.of(VersionAttributes.LEGAL_HOLD, "ON");
    call(
        UPDATE_VERSION_ATTRIBUTES,
        new UpdateVersionAttributes(bucket, "k", version, List.of(), hold));

    assertThat(delete("k", version).failedCode()).isEqualTo("FORBIDDEN");
    assertThat(delete("k", null).markerId()).isNotNull();
    assertThat(collect(first)).isEmpty();
  }

  @Test
  void commitIsRefusedBelowTheLowWatermark() {
    var late = commitRequest("k", WritePrecondition.NONE);

    call(RENEW_SESSION, new RenewSession(session, ++counter));

    assertFails(COMMIT_OBJECT, late, "CONFLICT session");
    put("k");
  }

  @Test
  void replacedAndUnusedPartsBecomeGarbage() {
    var id = createUpload();
    var early = part(id, 1);
    var replaced = commit(early);
    var used = commit(part(id, 1));
    var unused = commit(part(id, 2));
    // A retry must not replace the later part.
    commit(early);
    assertThat(call(LIST_PARTS, new ListParts(bucket, "k", id, 0, 9)).parts()).hasSize(2);
    assertThat(collect(first)).containsExactly(replaced);

    var result = call(COMPLETE_UPLOAD, completion(id, 1));

    assertThat(call(COMPLETE_UPLOAD, completion(id, 1)).versionId()).isEqualTo(result.versionId());
    assertFails(COMPLETE_UPLOAD, completion(id, 2), "NOT_FOUND upload");
    assertFails(ABORT_UPLOAD, new AbortUpload(bucket, "k", id), "NOT_FOUND upload");
    assertThat(shard(find("k"), 0).attemptId()).isEqualTo(used);
    assertThat(collect(first)).containsExactlyInAnyOrder(replaced, unused);
  }

  @Test
  void abortIsIdempotentAndNeedsTheKeyOfTheUpload() {
    var id = createUpload();
    var part = commit(part(id, 1));
    var list = new ListUploads(bucket, "", null, null, 9);
    assertFails(ABORT_UPLOAD, new AbortUpload(bucket, "other", id), "NOT_FOUND upload");
    assertThat(call(LIST_UPLOADS, list).uploads()).hasSize(1);

    call(ABORT_UPLOAD, new AbortUpload(bucket, "k", id));
    call(ABORT_UPLOAD, new AbortUpload(bucket, "k", id));

    assertThat(call(LIST_UPLOADS, list).uploads()).isEmpty();
    assertFails(COMMIT_PART, part(id, 2), "NOT_FOUND upload");
    assertFails(COMPLETE_UPLOAD, completion(id, 1), "NOT_FOUND upload");
    assertThat(collect(first)).containsExactly(part);
  }

  @Test
  void uploadOutlivesItsSessionButNotItsBucket() {
    var id = createUpload();
    var part = commit(part(id, 1));
    closeSession();
    assertFails(COMMIT_PART, part(id, 2), "CONFLICT session");
    assertThat(collect(first)).isEmpty();

    call(DELETE_BUCKET, new DeleteBucket(bucket));

    assertThat(collect(first)).containsExactly(part);
  }

  @Test
  void shardIsMovedByCompareAndSetAndLeavesGarbage() {
    var segment = store("k");
    var task = claimRepair(segment);
    var old = shard(segment, 0);
    var rebuilt = copy(0, spare);
    var request = move(task, old, rebuilt);

    assertThat(call(MOVE_SHARDS, request).movedIndexes()).containsExactly(0);

    assertThat(call(MOVE_SHARDS, request).movedIndexes()).as("a retry").containsExactly(0);
    assertThat(call(MOVE_SHARDS, move(task, old, copy(0, first))).movedIndexes()).isEmpty();
    assertThat(find("k").locations()).containsExactly(rebuilt, shard(segment, 1));
    assertThat(collect(first)).containsExactly(old.attemptId());
    assertThat(collect(spare)).isEmpty();
  }

  @Test
  void copyIsAddedOnlyBesideOneThatIsDamagedOrOut() {
    var task = claimRepair(store("k"));
    var parity = move(task, null, copy(1, spare));

    assertThat(call(MOVE_SHARDS, move(task, null, copy(0, spare))).movedIndexes())
        .containsExactly(0);
    assertThat(call(MOVE_SHARDS, move(task, null, copy(0, spare))).movedIndexes()).isEmpty();
    recordOutage(second, false);
    assertThat(call(MOVE_SHARDS, parity).movedIndexes()).isEmpty();
    recordOutage(second, true);
    assertThat(call(MOVE_SHARDS, parity).movedIndexes()).containsExactly(1);
    assertThat(find("k").locations()).hasSize(4);
  }

  @Test
  void moveNeedsTheSessionThatWroteTheCopyAndAClaimOnTheSegment() {
    var segment = store("k");
    var other = store("other");
    var task = claimRepair(segment);
    var old = shard(segment, 0);
    var foreign = new ShardLocation(0, "f".repeat(32), spare, INCARNATION, true);
    var ofOther = List.of(new ShardMove(shard(other, 0).attemptId(), copy(0, spare)));
    var late = move(task, old, copy(0, spare));

    assertFails(MOVE_SHARDS, move(task, old, foreign), "INVALID_REQUEST");
    assertFails(
        MOVE_SHARDS,
        new MoveShards(session, task.taskId(), task.attempt(), other.writeId(), ofOther),
        "CONFLICT claim");
    call(RENEW_SESSION, new RenewSession(session, ++counter));
    assertFails(MOVE_SHARDS, late, "CONFLICT session");
    closeSession();
    assertFails(MOVE_SHARDS, move(task, old, copy(0, spare)), "CONFLICT session");
    assertFails(
        COMPLETE_HEALS,
        batch(task, new ShardMove(old.attemptId(), copy(0, spare))),
        "CONFLICT session");
    assertThat(find("k")).isEqualTo(segment);
  }

  @Test
  void claimOfAClosedSessionIsFencedByTheNextAttempt() {
    var segment = store("k");
    var stale = claimRepair(segment);
    long id = stale.taskId();
    var old = shard(segment, 0);
    closeSession();
    session = call(OPEN_SESSION, new OpenSession(bucket, "process-1")).sessionId();

    var current = claim(segment).orElseThrow();

    assertThat(current.attempt()).isEqualTo(stale.attempt() + 1);
    call(RENEW_HEAL, new RenewHeal(id, current.attempt(), session, 600_000));
    assertFails(RENEW_HEAL, new RenewHeal(id, stale.attempt(), session, 1), "CONFLICT claim");
    assertFails(MOVE_SHARDS, move(stale, old, copy(0, spare)), "CONFLICT claim");
    assertFails(
        TRIM_SHARDS,
        new TrimShards(session, id, stale.attempt(), segment.writeId(), List.of()),
        "CONFLICT claim");
    assertFails(
        SWAP_SEGMENT,
        new SwapSegment(session, id, stale.attempt(), segment.writeId(), segment(100)),
        "CONFLICT claim");
    assertFails(
        COMPLETE_HEAL, outcome(id, stale.attempt(), session, HealOutcome.HEALED), "CONFLICT claim");
    assertThat(
            call(COMPLETE_HEALS, batch(stale, new ShardMove(old.attemptId(), copy(0, spare))))
                .taskIds())
        .isEmpty();
    assertThat(find("k")).isEqualTo(segment);
  }

  @Test
  void deletedSegmentIsNeitherMovedNorTrimmedNorSwapped() {
    var segment = store("k");
    var task = claimRepair(segment);
    var old = shard(segment, 0);

    delete("k", null);

    assertThat(call(MOVE_SHARDS, move(task, old, copy(0, spare))).movedIndexes()).isEmpty();
    assertThat(
            call(COMPLETE_HEALS, batch(task, new ShardMove(old.attemptId(), copy(0, spare))))
                .taskIds())
        .isEmpty();
    assertThat(trim(task, new ShardTrim(0, old.attemptId(), shard(segment, 1).attemptId(), 1)))
        .isEmpty();
    var swap =
        new SwapSegment(session, task.taskId(), task.attempt(), segment.writeId(), segment(100));
    assertThat(call(SWAP_SEGMENT, swap).swapped()).isFalse();
    call(COMPLETE_HEAL, outcome(task.taskId(), task.attempt(), session, HealOutcome.GONE));
    assertThat(collect(first)).containsExactly(old.attemptId());
    assertThat(collect(spare)).isEmpty();
  }

  @Test
  void onlyTheOwnerCompletesAHealWhichEndsItsClaim() {
    var segment = store("k");
    var task = claimRepair(segment);
    long id = task.taskId();
    var healthy = outcome(id, task.attempt(), session, HealOutcome.HEALTHY);
    assertFails(COMPLETE_HEAL, outcome(-1, 1, session, HealOutcome.HEALTHY), "NOT_FOUND task");
    assertFails(
        COMPLETE_HEAL, outcome(id, task.attempt(), "other", HealOutcome.HEALTHY), "CONFLICT claim");
    assertFails(
        COMPLETE_HEAL,
        outcome(id, task.attempt(), session, HealOutcome.CLAIM_LOST),
        "INVALID_REQUEST");

    call(COMPLETE_HEAL, healthy);
    call(COMPLETE_HEAL, healthy);

    assertFails(MOVE_SHARDS, move(task, shard(segment, 0), copy(0, spare)), "CONFLICT claim");
    assertThat(claim(segment)).isEmpty();
  }

  @Test
  void batchCompletesOnlyATaskWhoseMovesAllApply() {
    var segment = store("k");
    var task = claimRepair(segment);
    var data = new ShardMove(shard(segment, 0).attemptId(), copy(0, spare));
    var parity = new ShardMove(shard(segment, 1).attemptId(), copy(1, second));
    var intoPack = new ShardMove(data.oldAttemptId(), packedCopy(0, spare));
    assertThat(call(COMPLETE_HEALS, batch(task, new ShardMove(null, copy(1, spare)))).taskIds())
        .as("a second copy of an intact shard")
        .isEmpty();

    assertThat(call(COMPLETE_HEALS, batch(task, intoPack, parity)).taskIds()).isEmpty();
    assertThat(find("k").locations()).containsExactly(shard(segment, 0), parity.location());

    assertThat(call(COMPLETE_HEALS, batch(task, data)).taskIds()).containsExactly(task.taskId());
    assertThat(call(COMPLETE_HEALS, batch(task, data)).taskIds())
        .as("a retry")
        .containsExactly(task.taskId());
    assertThat(find("k").locations()).containsExactly(data.location(), parity.location());
    assertThat(collect(first)).containsExactly(data.oldAttemptId());
  }

  @Test
  void copyIsTrimmedOnlyWhileAnotherOfItsShardIsUsable() {
    var segment = store("k");
    var task = claimRepair(segment);
    var old = shard(segment, 0);
    var added = copy(0, spare);
    call(MOVE_SHARDS, move(task, null, added));

    assertThat(trim(task, dropFor(old, shard(segment, 1)))).as("another shard").isEmpty();
    assertThat(trim(task, dropFor(old, added), dropFor(added, old))).as("each other").isEmpty();
    recordOutage(spare, false);
    assertThat(trim(task, dropFor(old, added))).as("on an origin that is down").isEmpty();
    call(RECORD_OUTAGES, new RecordOutages(List.of(), List.of(spare)));
    assertThat(trim(task, dropFor(old, added))).containsExactly(old.attemptId());

    assertThat(trim(task, dropFor(old, added))).as("a retry").isEmpty();
    assertThat(find("k").locations()).containsExactlyInAnyOrder(added, shard(segment, 1));
    assertThat(collect(first)).containsExactly(old.attemptId());
  }

  @Test
  void replicaIsTrimmedOnlyIfEnoughRemain() {
    var segment = store("k");
    var task = claimRepair(segment);
    var dropped = shard(segment, 0).attemptId();
    var kept = shard(segment, 1).attemptId();

    assertThat(trim(task, new ShardTrim(0, dropped, kept, 2))).isEmpty();
    assertThat(trim(task, new ShardTrim(0, dropped, kept, 1))).containsExactly(dropped);
  }

  @Test
  void segmentIsSwappedOnceForOneOfTheSameSize() {
    var old = store("k");
    var task = claimRepair(old);
    Function<Segment, SwapSegment> swap =
        segment -> new SwapSegment(session, task.taskId(), task.attempt(), old.writeId(), segment);
    var wider = segment(100);
    assertFails(SWAP_SEGMENT, swap.apply(segment(99)), "INVALID_REQUEST");

    assertThat(call(SWAP_SEGMENT, swap.apply(wider)).swapped()).isTrue();

    assertThat(call(SWAP_SEGMENT, swap.apply(wider)).swapped()).as("a retry").isTrue();
    assertThat(call(SWAP_SEGMENT, swap.apply(segment(100))).swapped()).isFalse();
    assertThat(find("k")).isEqualTo(wider);
    assertThat(collect(first)).containsExactly(shard(old, 0).attemptId());
  }

  @Test
  void lostMarkIsKeptByObservationsAndEndsWithTheOutage() {
    var at = Instant.parse("2026-01-01T00:00:00Z");
    assertThat(call(MARK_LOST, new MarkLost(first, false, at)).outages())
        .noneMatch(outage -> outage.originId().equals(first));

    call(MARK_LOST, new MarkLost(first, true, at));
    recordOutage(first, true);

    assertThat(call(LIST_OUTAGES, new ListOutages()).outages())
        .contains(new Outage(first, at, true, true));
    assertThat(call(RECORD_OUTAGES, new RecordOutages(List.of(), List.of(first))).outages())
        .noneMatch(outage -> outage.originId().equals(first));
  }

  @Test
  void deadSegmentIsGarbageFromItsRetirementUntilItsOriginConfirms() {
    var dead = store("k");
    store("k");
    assertThat(listGarbage(first)).isEmpty();
    assertFails(
        RETIRE_SEGMENTS, new RetireSegments(epoch(GC_LEASE) + 1, 9, false), "CONFLICT lease");

    assertThat(collect(first)).containsExactly(shard(dead, 0).attemptId());

    var garbage = listGarbage(first);
    assertThat(call(RETIRE_SEGMENTS, new RetireSegments(epoch(GC_LEASE), 9, false)))
        .isEqualTo(new SegmentsRetired(0, false));
    var ofAnotherDisk = new ListGarbageShards(epoch(GC_LEASE), first, "other", 0, 9, false);
    assertThat(call(LIST_GARBAGE_SHARDS, ofAnotherDisk).shards()).isEmpty();
    call(CONFIRM_DELETED, new ConfirmDeleted(first, "other", garbage, 0));
    assertThat(listGarbage(first)).isEqualTo(garbage);
    call(CONFIRM_DELETED, new ConfirmDeleted(first, INCARNATION, garbage, 200));
    assertThat(listGarbage(first)).isEmpty();
    assertThat(listGarbage(second)).hasSize(1);
  }

  @Test
  void discardSparesCommittedShardsAndRefusesALateCommit() {
    var committed = store("k");
    var abandoned = segment(100);
    var shards =
        Stream.of(committed, abandoned)
            .map(segment -> new WrittenShard(segment.writeId(), shard(segment, 0), 200))
            .toList();
    assertFails(DISCARD_SHARDS, new DiscardShards("f".repeat(16), shards), "INVALID_REQUEST");

    call(DISCARD_SHARDS, new DiscardShards(session, shards));

    assertThat(collect(first)).containsExactly(shard(abandoned, 0).attemptId());
    assertFails(COMMIT_OBJECT, commitRequest("late", abandoned), "UNAVAILABLE");
    var pending = nextId();
    var ids = new FindUnknownWrites(List.of(committed.writeId(), abandoned.writeId(), pending));
    assertThat(call(FIND_UNKNOWN_WRITES, ids).writeIds()).containsExactly(pending);
    assertThat(call(FIND_UNKNOWN_VERSIONS, ids).writeIds())
        .containsExactlyInAnyOrder(abandoned.writeId(), pending);
  }

  @Test
  void orphanIsRemovedOnlyAfterItsSessionAndAQuarantine() {
    var referenced = path(store("k"), 0);
    var orphan = path(segment(100), 0);
    assertThat(recordCandidates(referenced, orphan, "notes.txt")).isEmpty();
    awaitOrphans(List.of(), List.of(), List.of());

    closeSession();

    assertThat(recordCandidates(referenced, orphan, "notes.txt")).containsExactly(orphan);
    assertFails(
        CLASSIFY_ORPHANS,
        new ClassifyOrphans(epoch(GC_LEASE) + 1, first, null, 9, false),
        "CONFLICT lease");
    awaitOrphans(List.of(orphan), List.of(), List.of());
    call(
        RECORD_ORPHAN_RESULTS,
        new RecordOrphanResults(first, List.of(new QuarantinedFile(orphan, 200)), List.of(), 0, 0));
    awaitOrphans(List.of(), List.of(), List.of(orphan));
    call(RECORD_ORPHAN_RESULTS, new RecordOrphanResults(first, List.of(), List.of(orphan), 1, 200));
    awaitOrphans(List.of(), List.of(), List.of());
  }

  @Test
  void referencedFileInQuarantineIsRestored() {
    var referenced = path(store("k"), 0);
    var orphan = path(segment(100), 0);
    closeSession();

    call(RECORD_QUARANTINE, new RecordQuarantine(first, List.of(referenced, orphan, "notes.txt")));

    awaitOrphans(List.of(), List.of(referenced), List.of(orphan));
  }

  @Test
  void packIsAnOrphanOnceItsLastShardIsConfirmed() {
    var location = packedCopy(0, first);
    var pack = Objects.requireNonNull(location.packed()).pack();
    store("k", segment(100).withLocations(List.of(location, packedCopy(1, second))));
    var unused = "packs/" + session + "-0";
    closeSession();
    delete("k", null);
    collect(first);

    call(
        RECORD_PACKS,
        new RecordPacks(first, List.of(new SealedPack(pack, 256), new SealedPack(unused, 256))));
    awaitOrphans(List.of(unused), List.of(), List.of());

    call(CONFIRM_DELETED, new ConfirmDeleted(first, INCARNATION, listGarbage(first), 0));
    awaitOrphans(List.of(unused, pack), List.of(), List.of());
  }

  @Test
  void fencedCatalogReleasesNothingForDeletion() {
    long epoch = epoch(GC_LEASE);
    var fenced = "UNAVAILABLE catalog";

    setFence(FenceCode.BEHIND);

    assertFails(RETIRE_SEGMENTS, new RetireSegments(epoch, 9, false), fenced);
    assertFails(
        LIST_GARBAGE_SHARDS, new ListGarbageShards(epoch, first, INCARNATION, 0, 9, false), fenced);
    assertFails(CLASSIFY_ORPHANS, new ClassifyOrphans(epoch, first, null, 9, false), fenced);
    assertFails(CREATE_SNAPSHOT, new CreateSnapshot(), fenced);
    assertFails(TRUNCATE_CHANGES, new TruncateChanges(1), fenced);
  }

  @Test
  void rebuildNeedsTheFenceAndTheJournalLease() {
    commitChanges(1);
    long epoch = epoch(CatalogJournalContract.LEASE);
    long seq = journalState().seq();

    assertRebuildFails(epoch, "CONFLICT catalog");
    setFence(FenceCode.LOST);
    assertRebuildFails(epoch + 1, "CONFLICT lease");

    assertFails(
        SET_FENCE, new SetFence(FenceCode.LOST, "test", "f".repeat(32)), "CONFLICT cluster");
    assertThat(journalState().seq()).isEqualTo(seq);
    assertThat(journalState().rebuilding()).isFalse();
  }

  private void assertRebuildFails(long epoch, String expected) {
    assertFails(BEGIN_REBUILD, new BeginRebuild(true, epoch), expected);
    assertFails(LOAD_SNAPSHOT, new LoadSnapshot(List.of(), 0L, epoch), expected);
    assertFails(REPLAY_CHANGES, new ReplayChanges(List.of(), false, epoch), expected);
    assertFails(RESTORE_TABLES, new RestoreTables(epoch), expected);
    assertFails(FINISH_REBUILD, new FinishRebuild(epoch), expected);
  }

  @Test
  void replaySkipsKnownChangesAndAppliesNothingAcrossAGap() {
    var changes = restartLogWith(3);
    long epoch = beginRebuildFromEmpty();
    var withGap = List.of(changes.getFirst(), changes.getLast());

    assertFails(REPLAY_CHANGES, new ReplayChanges(withGap, false, epoch), "CONFLICT journal-gap");
    assertFails(
        REPLAY_CHANGES, new ReplayChanges(withGap.reversed(), true, epoch), "CONFLICT journal-gap");
    assertThat(journalState().seq()).isZero();
    call(REPLAY_CHANGES, new ReplayChanges(changes.subList(0, 2), false, epoch));
    assertThat(call(REPLAY_CHANGES, new ReplayChanges(changes, false, epoch)).seq()).isEqualTo(3);

    call(RESTORE_TABLES, new RestoreTables(epoch));
    assertThat(journalState().rebuilding()).isTrue();
    assertThat(call(FINISH_REBUILD, new FinishRebuild(epoch)).seq()).isEqualTo(3);
    assertThat(journalState().rebuilding()).isFalse();
    assertThat(readChanges(0)).isEqualTo(changes);
  }

  @Test
  void logRestartsAfterAnAcceptedGap() {
    var changes = restartLogWith(3);
    long epoch = beginRebuildFromEmpty();

    call(
        REPLAY_CHANGES,
        new ReplayChanges(List.of(changes.getFirst(), changes.getLast()), true, epoch));
    call(FINISH_REBUILD, new FinishRebuild(epoch));

    assertThat(journalState().firstRetainedSeq()).isEqualTo(3);
  }

  @Test
  void snapshotReplacesTheChangesThatAreTruncated() {
    var changes = restartLogWith(3);
    var replaced = call(CREATE_SNAPSHOT, new CreateSnapshot());
    var created = call(CREATE_SNAPSHOT, new CreateSnapshot());
    assertFails(
        READ_SNAPSHOT, new ReadSnapshot(replaced.snapshotId(), 0, 100, 1 << 20), "UNAVAILABLE");
    var rows = new ArrayList<SnapshotRow>();
    for (Long next = 0L; next != null; ) {
      var page = call(READ_SNAPSHOT, new ReadSnapshot(created.snapshotId(), next, 100, 1 << 20));
      rows.addAll(page.rows());
      next = page.nextAfter();
    }

    call(TRUNCATE_CHANGES, new TruncateChanges(2));
    assertThat(readChanges(0)).containsExactly(changes.getLast());
    call(TRUNCATE_CHANGES, new TruncateChanges(9));
    assertThat(journalState().firstRetainedSeq()).isEqualTo(4);

    long epoch = beginRebuildFromEmpty();
    assertThat(journalState().firstRetainedSeq()).isEqualTo(1);
    call(LOAD_SNAPSHOT, new LoadSnapshot(rows, created.seq(), epoch));
    assertThat(call(FINISH_REBUILD, new FinishRebuild(epoch)).seq()).isEqualTo(3);
    assertThat(journalState().firstRetainedSeq()).isEqualTo(4);
  }

  private <Q extends Record, A extends Record> A call(RpcMethod<Q, A> method, Q request) {
    calledAddresses.add(method.address());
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
    return List.of(segment(100));
  }

  private Segment segment(long sizeBytes) {
    var digest = "ab".repeat(32);
    var locations = List.of(copy(0, first), copy(1, second));
    return new Segment(
        0,
        nextId(),
        0,
        sizeBytes,
        new ErasureLayout(1, 1),
        10,
        digest,
        List.of(digest, digest),
        200,
        locations);
  }

  private ShardLocation copy(int index, String origin) {
    return new ShardLocation(index, nextId(), origin, INCARNATION, true);
  }

  private ShardLocation packedCopy(int index, String origin) {
    var packed = new PackLocation("packs/" + session + "-" + ++counter, 0, 200);
    return new ShardLocation(index, nextId(), origin, INCARNATION, true, packed);
  }

  private Segment store(String key) {
    return store(key, segment(100));
  }

  private Segment store(String key, Segment segment) {
    call(COMMIT_OBJECT, commitRequest(key, segment));
    return segment;
  }

  private CommitObject commitRequest(String key, Segment segment) {
    return CatalogFixture.commitRequest(
        session, bucket, key, WritePrecondition.NONE, List.of(segment));
  }

  private Segment find(String key) {
    return call(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
  }

  private static ShardLocation shard(Segment segment, int index) {
    return segment.locations().get(index);
  }

  private static String path(Segment segment, int index) {
    var attemptId = WriteId.parse(shard(segment, index).attemptId());
    return StoragePaths.shardPath(WriteId.parse(segment.writeId()), index, attemptId);
  }

  private void closeSession() {
    call(CLOSE_SESSION, new CloseSession(session));
  }

  /// Reports shard 0 as missing, and claims the task.
  private HealTask claimRepair(Segment segment) {
    var damage =
        new Damage(
            segment.writeId(),
            0,
            shard(segment, 0).attemptId(),
            first,
            ShardStatus.MISSING,
            false,
            "");
    call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    return claim(segment).orElseThrow();
  }

  private Optional<HealTask> claim(Segment segment) {
    return call(CLAIM_HEALS, new ClaimHeals(session, 100, 600_000, false, null)).tasks().stream()
        .filter(task -> task.segment().writeId().equals(segment.writeId()))
        .findAny();
  }

  private MoveShards move(HealTask task, @Nullable ShardLocation old, ShardLocation copy) {
    var move = new ShardMove(old == null ? null : old.attemptId(), copy);
    return new MoveShards(
        session, task.taskId(), task.attempt(), task.segment().writeId(), List.of(move));
  }

  private CompleteHeals batch(HealTask task, ShardMove... moves) {
    var healed =
        new HealedSegment(
            task.taskId(), task.attempt(), task.segment().writeId(), List.of(moves), HEALED);
    return new CompleteHeals(session, List.of(healed));
  }

  private static CompleteHeal outcome(long taskId, int attempt, String owner, HealOutcome outcome) {
    return new CompleteHeal(taskId, attempt, owner, outcome, null, null, 0, false);
  }

  private List<String> trim(HealTask task, ShardTrim... trims) {
    return call(
            TRIM_SHARDS,
            new TrimShards(
                session, task.taskId(), task.attempt(), task.segment().writeId(), List.of(trims)))
        .attemptIds();
  }

  private static ShardTrim dropFor(ShardLocation dropped, ShardLocation kept) {
    return new ShardTrim(dropped.index(), dropped.attemptId(), kept.attemptId(), null);
  }

  private void recordOutage(String origin, boolean out) {
    call(
        RECORD_OUTAGES,
        new RecordOutages(List.of(new Outage(origin, Instant.EPOCH, false, out)), List.of()));
  }

  private long epoch(String lease) {
    return call(ACQUIRE_LEASE, new AcquireLease(lease, "node")).epoch();
  }

  private List<GarbageShard> listGarbage(String origin) {
    return call(
            LIST_GARBAGE_SHARDS,
            new ListGarbageShards(epoch(GC_LEASE), origin, INCARNATION, 0, 100, false))
        .shards();
  }

  /// Retires what is dead, and returns the attempt ids that the origin may then delete.
  private List<String> collect(String origin) {
    call(RETIRE_SEGMENTS, new RetireSegments(epoch(GC_LEASE), 1_000, false));
    return listGarbage(origin).stream().map(GarbageShard::attemptId).toList();
  }

  private List<String> recordCandidates(String... names) {
    return call(RECORD_ORPHAN_CANDIDATES, new RecordOrphanCandidates(first, "000", List.of(names)))
        .names();
  }

  private OrphanClassification classify() {
    return call(CLASSIFY_ORPHANS, new ClassifyOrphans(epoch(GC_LEASE), first, null, 100, false));
  }

  /// PostgreSQL delays a decision while any older transaction runs.
  private void awaitOrphans(List<String> quarantine, List<String> restore, List<String> remove) {
    Awaitility.await()
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .untilAsserted(() ->
            assertThat(classify())
                .isEqualTo(new OrphanClassification(quarantine, restore, remove, null)));
  }

  private void setFence(FenceCode code) {
    call(SET_FENCE, new SetFence(code, code == FenceCode.READY ? null : "test", null));
  }

  /// Fences and empties the catalog, and returns the epoch of the rebuild.
  private long beginRebuildFromEmpty() {
    long epoch = epoch(CatalogJournalContract.LEASE);
    setFence(FenceCode.LOST);
    call(BEGIN_REBUILD, new BeginRebuild(true, epoch));
    return epoch;
  }

  /// Starts an empty catalog afresh, and returns its first changes.
  private List<Change> restartLogWith(int changes) {
    call(FINISH_REBUILD, new FinishRebuild(beginRebuildFromEmpty()));
    setFence(FenceCode.READY);
    commitChanges(changes);
    return readChanges(0);
  }

  private List<Change> readChanges(long afterSeq) {
    return call(READ_CHANGES, new ReadChanges(afterSeq, 100, 1 << 20)).changes();
  }

  private JournalState journalState() {
    return call(GET_JOURNAL_STATE, new GetJournalState());
  }

  private String createUpload() {
    return call(CREATE_UPLOAD, new CreateUpload(bucket, "k", CatalogFixture.info(0, "")))
        .uploadId();
  }

  private CommitPart part(String uploadId, int number) {
    return new CommitPart(session, bucket, "k", uploadId, number, 100, MD5, segments(), null);
  }

  /// Commits a part, and returns the attempt id of its shard 0.
  private String commit(CommitPart part) {
    call(COMMIT_PART, part);
    return shard(part.segments().getFirst(), 0).attemptId();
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
    return delete(new DeleteKey(key, versionId, WritePrecondition.NONE));
  }

  private DeletedKey delete(DeleteKey key) {
    return call(DELETE_OBJECTS, new DeleteObjects(bucket, List.of(key))).keys().getFirst();
  }

  private CompleteUpload completion(String uploadId, int... numbers) {
    var parts = IntStream.of(numbers).mapToObj(number -> new PartRef(number, MD5)).toList();
    return new CompleteUpload(
        bucket, "k", uploadId, parts, WritePrecondition.NONE, null, null, null, null);
  }
}
