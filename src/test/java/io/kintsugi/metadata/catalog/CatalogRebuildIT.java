package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.RENEW_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FIND_PACKS_WITH_GAPS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FIND_UNKNOWN_VERSIONS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FIND_UNKNOWN_WRITES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.GET_JOURNAL_STATE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.IMPORT_VERSION;
import static io.kintsugi.contract.catalog.CatalogJournalContract.LOAD_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.RESTORE_TABLES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.ABORT_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMMIT_PART;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMPLETE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.CREATE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.SWAP_SEGMENT;
import static io.kintsugi.contract.origin.CatalogOutageContract.MARK_LOST;
import static io.kintsugi.contract.origin.CatalogOutageContract.RECORD_OUTAGES;
import static io.kintsugi.contract.origin.CatalogOutageContract.TRIM_SHARDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindPacksWithGaps;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknownWrites;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.PackFile;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.MakeUndoable;
import io.kintsugi.contract.catalog.CatalogRetainedContract.PurgeRetained;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.DiscardKept;
import io.kintsugi.contract.importer.KeptVersionContract.KeepVersion;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ChecksumType;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.CatalogOutageContract.MarkLost;
import io.kintsugi.contract.origin.CatalogOutageContract.Outage;
import io.kintsugi.contract.origin.CatalogOutageContract.RecordOutages;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimShards;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.FailureCode;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests that replaying a catalog's changes reproduces it row by row (G1).
class CatalogRebuildIT {
  private static final int CHANGES = 150;
  private static final long MIB_5 = 5L << 20;
  private static final String MD5 = "0cc175b9c0f1b6a831c399e269772661";
  private static final JsonObject FENCED_CONFIG = new JsonObject().put("journal", true);

  /// The data to compare. Excludes internal bucket ids and verification times, which are not
  /// journaled.
  private static final Map<String, String> TABLE_QUERIES =
      new TreeMap<>(
          Map.ofEntries(
              Map.entry("bucket", "SELECT (to_jsonb(r) - 'bucket_id')::text FROM bucket r"),
              Map.entry("bucket_document", "SELECT to_jsonb(r)::text FROM bucket_document r"),
              Map.entry("user_quota", "SELECT to_jsonb(r)::text FROM user_quota r"),
              Map.entry("storage_class", "SELECT to_jsonb(r)::text FROM storage_class r"),
              Map.entry("origin", "SELECT to_jsonb(r)::text FROM origin r"),
              Map.entry("policy", "SELECT to_jsonb(r)::text FROM policy r"),
              Map.entry("version", selectWithBucketName("version")),
              Map.entry("retained_version", selectWithBucketName("retained_version")),
              Map.entry("object", selectWithBucketName("object")),
              Map.entry("upload", selectWithBucketName("upload")),
              Map.entry("part", "SELECT to_jsonb(r)::text FROM part r"),
              Map.entry("segment", "SELECT (to_jsonb(r) - 'verified')::text FROM segment r"),
              Map.entry("location", "SELECT to_jsonb(r)::text FROM location r"),
              Map.entry(
                  "absence",
                  "SELECT origin_id || ' ' || since FROM origin_outage WHERE marked_lost"),
              Map.entry("refused_write", "SELECT to_jsonb(r)::text FROM refused_write r")));

  private static String selectWithBucketName(String table) {
    return "SELECT (to_jsonb(r) - 'bucket_id')::text || coalesce(b.name, 'gone') FROM "
        + table
        + " r LEFT JOIN bucket b USING (bucket_id)";
  }

  static Map<String, List<String>> dumpTables(CatalogFixture catalog) throws SQLException {
    var all = new TreeMap<String, List<String>>();
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      for (var table : TABLE_QUERIES.entrySet()) {
        var rows = statement.executeQuery(table.getValue());
        var texts = new ArrayList<String>();
        while (rows.next()) {
          texts.add(rows.getString(1));
        }
        texts.sort(String::compareTo);
        all.put(table.getKey(), texts);
      }
    }
    return all;
  }

  /// Applies random operations of every kind to a catalog.
  static final class RandomWorkload {
    private final CatalogFixture catalog;
    private final Random random;
    private final List<String> sessions = new ArrayList<>();
    private int bucketCounter;
    private int historySteps;
    private boolean softDelete;

    RandomWorkload(CatalogFixture catalog, long seed) {
      this.catalog = catalog;
      random = new Random(seed);
      sessions.add(catalog.openSession());
      catalog.createBucket("photos");
      for (int i = 0; i < 8; i++) {
        catalog.call(
            CatalogOriginContract.SAVE_ORIGIN_ROW,
            new SaveOriginRow(
                "o" + i,
                OriginKind.LOCAL,
                "/o" + i,
                OriginLifecycle.NEW,
                CatalogFixture.ORIGIN_INCARNATION,
                null,
                false));
        catalog.call(
            CatalogOriginContract.SAVE_ORIGIN_ROW,
            new SaveOriginRow(
                "o" + i,
                OriginKind.LOCAL,
                "/o" + i,
                OriginLifecycle.READY,
                CatalogFixture.ORIGIN_INCARNATION,
                CatalogFixture.ORIGIN_INCARNATION,
                false));
      }
    }

    private String session() {
      return sessions.getLast();
    }

    private String key() {
      return "key " + random.nextInt(12) + (random.nextBoolean() ? " ü" : "");
    }

    private CommitObject commitRequest(WritePrecondition condition) {
      var layout = new ErasureLayout(2, 1);
      var segments = new ArrayList<Segment>();
      segments.add(catalog.segment(session(), 0, 0, 100, layout));
      if (random.nextInt(4) == 0) {
        segments.set(0, CatalogFixture.withMissedShard(segments.getFirst(), random.nextInt(3)));
      }
      if (random.nextInt(4) == 0) {
        segments.set(0, packed(segments.getFirst()));
      }
      if (random.nextInt(4) == 0) {
        segments.add(catalog.segment(session(), 1, 100, 50, layout));
      }
      // The write ids choose the class, so that the seed's other choices stay as they are.
      segments.replaceAll(
          segment -> segment.writeId().endsWith("3") ? segment.withStorageClass("fast") : segment);
      return CatalogFixture.commitRequest(session(), "photos", key(), condition, segments);
    }

    private static Segment packed(Segment segment) {
      var locations = new ArrayList<ShardLocation>();
      for (var location : segment.locations()) {
        var pack = new PackLocation("packs/" + "a".repeat(16) + "-1", 64L * location.index(), 5100);
        locations.add(
            location.durable()
                ? new ShardLocation(
                    location.index(),
                    location.attemptId(),
                    location.originId(),
                    location.incarnation(),
                    true,
                    pack)
                : location);
      }
      return segment.withLocations(locations);
    }

    void run(int steps) {
      for (int i = 0; i < steps; i++) {
        runOperation(random.nextInt(24));
      }
    }

    /// Also changes soft delete and versioning, and shares and purges versions.
    void runWithHistory(int steps) {
      for (int i = 0; i < steps; i++) {
        run(1);
        int step = historySteps++;
        if (step % 20 == 0) {
          softDelete = step % 60 != 40;
          catalog.call(
              UPDATE_BUCKET, UpdateBucket.ofSoftDelete("photos", softDelete ? 600 : 0, true));
        } else if (step == 70 || step == 95) {
          RetainedVersionIT.setVersioning(catalog, "photos", step == 70 ? "Enabled" : "Suspended");
        } else if (step % 20 == 3) {
          var id = catalog.put(session(), "photos", "undoable").versionId();
          catalog.call(
              CatalogRetainedContract.MAKE_UNDOABLE, new MakeUndoable("photos", "undoable", id));
          catalog.put(session(), "photos", "undoable");
        } else if (step % 20 == 7) {
          keep(/* discard= */ step % 40 == 27);
        } else if (step % 15 == 0) {
          long seq = catalog.sql("SELECT avg(deleted_seq)::bigint FROM retained_version");
          catalog.call(
              CatalogRetainedContract.PURGE_RETAINED, new PurgeRetained("photos", null, null, seq));
        } else if (step % 2 == 0) {
          share();
        }
      }
    }

    private void keep(boolean discard) {
      var id = catalog.put(session(), "photos", "kept").versionId();
      RetainedVersionIT.keep(catalog, new KeepVersion("photos", "kept", id, false));
      if (discard) {
        catalog.call(KeptVersionContract.DISCARD_KEPT, new DiscardKept("photos", id, 0));
      }
    }

    /// Some of the sources are purged, or delete markers.
    private void share() {
      var versions = new ArrayList<SharedVersion>();
      try (var connection = catalog.connect();
          var statement = connection.createStatement()) {
        var rows =
            statement.executeQuery(
                """
                SELECT key, replace(v.version_id::text, '-', ''), replace(o.version_id::text, '-', '')
                  FROM version v LEFT JOIN object o USING (bucket_id, key) ORDER BY md5((seq + %s)::text) LIMIT 4
                """
                    .formatted(random.nextInt(100_000)));
        while (rows.next()) {
          var source = random.nextInt(6) == 0 ? null : rows.getString(2);
          versions.add(new SharedVersion(rows.getString(1), source, rows.getString(3), null));
        }
      } catch (SQLException e) {
        throw new AssertionError(e);
      }
      catalog.call(
          CatalogRetainedContract.SHARE_VERSIONS,
          new ShareVersions("photos", versions, softDelete));
    }

    private void runOperation(int operation) {
      switch (operation) {
        case 0, 1, 2, 3, 4 -> catalog.call(COMMIT_OBJECT, commitRequest(WritePrecondition.NONE));
        case 5 -> commitRejected();
        case 6, 7 ->
            catalog.call(
                DELETE_OBJECTS,
                new DeleteObjects(
                    "photos",
                    List.of(key(), key()).stream()
                        .distinct()
                        .map(k -> new DeleteKey(k, null, WritePrecondition.NONE))
                        .toList()));
        case 8 -> createBucketWithDocument("more-" + ++bucketCounter);
        case 9 -> changeBucket();
        case 15, 16 -> deleteVersion();
        case 10 -> deleteBucketWithUpload();
        case 11 -> upload(false);
        case 12 -> upload(true);
        case 13 -> moveShard();
        case 14 -> nextSession();
        case 18 -> backfillShard();
        case 19 -> restripe();
        case 20 -> markLost();
        case 21 -> setDocument();
        case 22, 23 -> updateAttributes();
        default -> savePolicy();
      }
    }

    private void commitRejected() {
      var existing = commitRequest(WritePrecondition.NONE);
      catalog.call(COMMIT_OBJECT, existing);
      var again = commitRequest(new WritePrecondition(null, "*"));
      var rejected =
          CatalogFixture.commitRequest(
              session(),
              "photos",
              existing.key(),
              new WritePrecondition(null, "*"),
              again.segments());
      assertThat(catalog.expectFailure(COMMIT_OBJECT, rejected).code())
          .isEqualTo(FailureCode.PRECONDITION_FAILED);
    }

    private void setDocument() {
      var kind =
          random.nextBoolean() ? BucketDocumentKind.POLICY : BucketDocumentKind.PUBLIC_ACCESS_BLOCK;
      var content = random.nextInt(3) == 0 ? null : "ü " + random.nextInt();
      catalog.call(
          CatalogAttributeContract.SET_BUCKET_DOCUMENT,
          new SetBucketDocument("photos", kind, content));
    }

    private void updateAttributes() {
      var plain = commitRequest(WritePrecondition.NONE);
      var info = plain.info().withAttributes(Map.of("owner", "ann", "tag:a", "1".repeat(900)));
      catalog.call(
          COMMIT_OBJECT,
          new CommitObject(
              session(),
              "photos",
              plain.key(),
              plain.versionId(),
              info,
              plain.segments(),
              plain.condition(),
              0,
              null));
      catalog.call(
          CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
          new UpdateVersionAttributes(
              "photos", plain.key(), null, List.of("tag:"), Map.of("tag:ü", "2")));
    }

    private String createBucketWithDocument(String name) {
      return catalog
          .call(
              CatalogContract.CREATE_BUCKET,
              new CreateBucket(
                  name,
                  null,
                  null,
                  null,
                  Map.of(BucketDocumentKind.PUBLIC_ACCESS_BLOCK, name),
                  "ann"))
          .name();
    }

    private void changeBucket() {
      var layout = random.nextBoolean() ? new ErasureLayout(3, 2) : null;
      catalog.call(
          CatalogContract.SET_USER_QUOTA, new CatalogContract.SetUserQuota("ann", 1L << 40, null));
      var quota =
          new QuotaChange(random.nextInt(3) * (1L << 40), random.nextBoolean() ? 9_000L : null);
      catalog.call(
          UPDATE_BUCKET,
          new UpdateBucket(
              "photos",
              layout,
              "critical",
              null,
              "refuse",
              null,
              null,
              quota,
              null,
              null,
              true,
              null));
    }

    /// Deletes a random version or delete marker.
    private void deleteVersion() {
      var versions = new ArrayList<String[]>();
      try (var connection = catalog.connect();
          var statement = connection.createStatement()) {
        var rows =
            statement.executeQuery(
                "SELECT key, replace(version_id::text, '-', '') FROM version v"
                    + " JOIN bucket b USING (bucket_id)"
                    + " WHERE b.name = 'photos' AND v.deleted_seq IS NULL AND NOT null_version"
                    + " ORDER BY v.seq");
        while (rows.next()) {
          versions.add(new String[] {rows.getString(1), rows.getString(2)});
        }
      } catch (SQLException e) {
        throw new AssertionError(e);
      }
      if (!versions.isEmpty()) {
        var version = versions.get(random.nextInt(versions.size()));
        catalog.call(
            DELETE_OBJECTS,
            new DeleteObjects(
                "photos",
                List.of(
                    new DeleteKey(version[0], version[1], WritePrecondition.NONE),
                    new DeleteKey(version[0], null, WritePrecondition.NONE))));
      }
    }

    private void deleteBucketWithUpload() {
      var bucket = createBucketWithDocument("gone");
      var id =
          catalog
              .call(
                  CREATE_UPLOAD,
                  new CreateUpload(
                      bucket,
                      "k",
                      CatalogFixture.info(0, "").withAttributes(Map.of("owner", "bob"))))
              .uploadId();
      catalog.call(COMMIT_PART, part(bucket, id, "k", 1, 10));
      catalog.call(DELETE_BUCKET, new DeleteBucket(bucket));
    }

    private CommitPart part(
        String bucket, String uploadId, String key, int number, long sizeBytes) {
      var segment = catalog.segment(session(), 0, 0, sizeBytes, new ErasureLayout(2, 1));
      return new CommitPart(
          session(),
          bucket,
          key,
          uploadId,
          number,
          sizeBytes,
          MD5,
          List.of(segment),
          new BodyChecksum(
              new ObjectChecksum(ChecksumAlgorithm.CRC32, "AAAA" + number + "A=="), sizeBytes));
    }

    private void upload(boolean end) {
      var key = key();
      var scheme = new ChecksumScheme(ChecksumAlgorithm.CRC32, ChecksumType.FULL_OBJECT);
      var info = CatalogFixture.info(0, "").withHeaders(end ? scheme.toHeaders() : Map.of());
      var id =
          catalog
              .call(
                  CREATE_UPLOAD,
                  new CreateUpload("photos", key, info.withAttributes(Map.of("owner", "bob"))))
              .uploadId();
      catalog.call(COMMIT_PART, part("photos", id, key, 1, MIB_5));
      catalog.call(COMMIT_PART, part("photos", id, key, 1, MIB_5));
      catalog.call(COMMIT_PART, part("photos", id, key, 2, 10));
      catalog.call(COMMIT_PART, part("photos", id, key, 5, 10));
      if (end && random.nextBoolean()) {
        catalog.call(ABORT_UPLOAD, new AbortUpload("photos", key, id));
      } else if (end) {
        var parts = List.of(new PartRef(1, MD5), new PartRef(5, MD5));
        catalog.call(
            COMPLETE_UPLOAD,
            new CompleteUpload(
                "photos", key, id, parts, WritePrecondition.NONE, null, null, null, null));
      }
    }

    private void moveShard() {
      var put = commitRequest(WritePrecondition.NONE);
      catalog.call(COMMIT_OBJECT, put);
      var segment = put.segments().getFirst();
      var damaged = segment.locations().get(1);
      catalog.call(
          REPORT_DAMAGE,
          new ReportDamage(
              List.of(
                  new Damage(
                      segment.writeId(),
                      1,
                      damaged.attemptId(),
                      damaged.originId(),
                      ShardStatus.MISSING,
                      false,
                      "gone")),
              HealCause.SCAN,
              null,
              null));
      var tasks =
          catalog.call(CLAIM_HEALS, new ClaimHeals("healer", 1000, 60_000, false, null)).tasks();
      for (var task : tasks) {
        if (task.segment().writeId().equals(segment.writeId())) {
          var to =
              new ShardLocation(
                  1, catalog.nextId(session()), "o7", CatalogFixture.ORIGIN_INCARNATION, true);
          catalog.call(
              MOVE_SHARDS,
              new MoveShards(
                  session(),
                  task.taskId(),
                  task.attempt(),
                  segment.writeId(),
                  List.of(new ShardMove(damaged.attemptId(), to))));
        }
      }
    }

    private @Nullable HealTask reportAndClaim(Segment segment) {
      var damaged = segment.locations().get(1);
      catalog.call(
          REPORT_DAMAGE,
          new ReportDamage(
              List.of(
                  new Damage(
                      segment.writeId(),
                      1,
                      damaged.attemptId(),
                      damaged.originId(),
                      ShardStatus.ABSENT,
                      false,
                      "away")),
              HealCause.BACKFILL,
              null,
              null));
      return catalog
          .call(CLAIM_HEALS, new ClaimHeals("healer", 1000, 60_000, false, null))
          .tasks()
          .stream()
          .filter(task -> task.segment().writeId().equals(segment.writeId()))
          .findFirst()
          .orElse(null);
    }

    /// Adds a copy of a shard whose origin is out, and sometimes trims the original.
    private void backfillShard() {
      var put = commitRequest(WritePrecondition.NONE);
      catalog.call(COMMIT_OBJECT, put);
      var segment = put.segments().getFirst();
      var damaged = segment.locations().get(1);
      catalog.call(
          RECORD_OUTAGES,
          new RecordOutages(
              List.of(new Outage(damaged.originId(), Instant.EPOCH, false, true)), List.of()));
      var task = reportAndClaim(segment);
      if (task == null) {
        return;
      }
      var to =
          new ShardLocation(
              1, catalog.nextId(session()), "o7", CatalogFixture.ORIGIN_INCARNATION, true);
      catalog.call(
          MOVE_SHARDS,
          new MoveShards(
              session(),
              task.taskId(),
              task.attempt(),
              segment.writeId(),
              List.of(new ShardMove(null, to))));
      if (random.nextBoolean()) {
        var trim = new ShardTrim(1, damaged.attemptId(), to.attemptId(), null);
        catalog.call(
            TRIM_SHARDS,
            new TrimShards(
                session(), task.taskId(), task.attempt(), segment.writeId(), List.of(trim)));
      }
      catalog.call(RECORD_OUTAGES, new RecordOutages(List.of(), List.of(damaged.originId())));
    }

    private void restripe() {
      var put = commitRequest(WritePrecondition.NONE);
      catalog.call(COMMIT_OBJECT, put);
      restripe(put.segments().getLast(), new ErasureLayout(4, 2));
    }

    private void restripe(Segment old, ErasureLayout layout) {
      var task = reportAndClaim(old);
      if (task != null) {
        var wide = catalog.segment(session(), 0, 0, old.sizeBytes(), layout);
        catalog.call(
            SWAP_SEGMENT,
            new SwapSegment(session(), task.taskId(), task.attempt(), old.writeId(), wide));
      }
    }

    private void markLost() {
      boolean lost = random.nextBoolean();
      catalog.call(MARK_LOST, new MarkLost("o5", lost, Instant.EPOCH.plusSeconds(5)));
      if (random.nextBoolean()) {
        catalog.call(RECORD_OUTAGES, new RecordOutages(List.of(), List.of("o5")));
      }
    }

    private void nextSession() {
      var old = session();
      if (random.nextBoolean()) {
        catalog.call(RENEW_SESSION, new RenewSession(old, 3));
      }
      sessions.add(catalog.openSession());
      catalog.call(CLOSE_SESSION, new CloseSession(old));
    }

    private void savePolicy() {
      long version = catalog.sql("SELECT coalesce(max(version), 0) FROM policy");
      catalog.call(
          CatalogPolicyContract.SAVE_POLICY_ROW,
          new SavePolicyRow("scan", "{\"n\":" + version + "}", version));
    }
  }

  private static List<Change> changes(CatalogFixture catalog, long after) {
    return catalog.call(READ_CHANGES, new ReadChanges(after, 10_000, 1 << 28)).changes();
  }

  private static void replay(CatalogFixture catalog, List<Change> changes, Random random) {
    for (int from = 0; from < changes.size(); ) {
      int to = Math.min(changes.size(), from + 1 + random.nextInt(40));
      catalog.call(REPLAY_CHANGES, new ReplayChanges(changes.subList(from, to), false));
      // Replay is idempotent.
      catalog.call(REPLAY_CHANGES, new ReplayChanges(changes.subList(from, to), false));
      from = to;
    }
    restoreTables(catalog);
  }

  private static void restoreTables(CatalogFixture catalog) {
    catalog.call(RESTORE_TABLES, new RestoreTables(CatalogJournalContract.NO_EPOCH));
  }

  static LongStream seeds() {
    return LongStream.rangeClosed(1, Boolean.getBoolean("kintsugi.long") ? 3 : 1);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @DisplayName("G1: replay from the first change or from a snapshot reproduces every row")
  void replayReproducesAllRows(long seed) throws SQLException {
    // The snapshot of an embedded database includes the search for damage, which must find none.
    try (var original = new CatalogFixture(new JsonObject().put("embedded", true));
        var fromChanges = new CatalogFixture(FENCED_CONFIG);
        var fromSnapshot = new CatalogFixture(FENCED_CONFIG)) {
      var workload = new RandomWorkload(original, seed);
      workload.runWithHistory(CHANGES / 2);
      var rowsAtSnapshot = dumpTables(original);
      var pages = new AtomicInteger();
      var taken =
          CatalogSnapshots.take(
              original,
              10,
              () -> workload.runWithHistory(pages.incrementAndGet() <= CHANGES / 6 ? 3 : 0));
      assertThat(pages).as("pages, with writes and deletes between them").hasValueGreaterThan(15);
      long seq = taken.seq();
      var snapshot = taken.rows();
      var rows = dumpTables(original);
      var buckets = original.call(CatalogContract.LIST_BUCKETS, new ListBuckets());
      assertThat(BucketUsageAudit.countMismatches(original)).isZero();

      fromChanges.call(BEGIN_REBUILD, new BeginRebuild(true));
      replay(fromChanges, changes(original, 0), new Random(seed));
      assertThat(dumpTables(fromChanges)).isEqualTo(rows);

      fromSnapshot.call(BEGIN_REBUILD, new BeginRebuild(true));
      fromSnapshot.call(LOAD_SNAPSHOT, new LoadSnapshot(snapshot, null));
      fromSnapshot.call(LOAD_SNAPSHOT, new LoadSnapshot(snapshot, seq));
      restoreTables(fromSnapshot);
      assertThat(dumpTables(fromSnapshot)).isEqualTo(rowsAtSnapshot);
      replay(fromSnapshot, changes(original, seq), new Random(seed));
      assertThat(dumpTables(fromSnapshot)).isEqualTo(rows);

      long last = original.call(GET_JOURNAL_STATE, new GetJournalState()).seq();
      for (var catalog : List.of(fromChanges, fromSnapshot)) {
        assertThat(catalog.call(FINISH_REBUILD, new FinishRebuild()).seq()).isEqualTo(last);
        assertThat(dumpTables(catalog)).isEqualTo(rows);
        assertThat(catalog.sql("SELECT accepted_missing_rows FROM cluster")).isZero();
        catalog.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
        assertThat(catalog.call(CatalogContract.LIST_BUCKETS, new ListBuckets()))
            .as("quotas and usage")
            .isEqualTo(buckets);
        CounterAudit.assertReportsMatchRecount(catalog);
        assertThat(BucketUsageAudit.countMismatches(catalog)).isZero();
        catalog.bus.handle(
            JournalContract.SYNC, _ -> Future.succeededFuture(new JournalSynced(last)));
        catalog.createBucket("after");
        catalog.put(catalog.openSession(), "after", "k");
      }
    }
  }

  @Test
  void retainedDeleteSupersedesAnUnjournaledWriteButAPurgeDoesNot() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.createBucket("bbb");
      original.call(UPDATE_BUCKET, UpdateBucket.ofSoftDelete("bbb", 600, true));
      var session = original.openSession();
      List.of("purged", "purged", "deleted").forEach(key -> original.put(session, "bbb", key));
      var startedAt = Instant.now();
      original.call(
          CatalogRetainedContract.PURGE_RETAINED, new PurgeRetained("bbb", null, null, null));
      var keys = List.of(new DeleteKey("deleted", null, WritePrecondition.NONE));
      original.call(DELETE_OBJECTS, new DeleteObjects("bbb", keys));
      var purged = original.commitRequest(session, "bbb", "purged", WritePrecondition.NONE);
      var deleted = original.commitRequest(session, "bbb", "deleted", WritePrecondition.NONE);

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      replay(rebuilt, changes(original, 0), new Random(1));

      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(purged, startedAt)).reason()).isNull();
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(deleted, startedAt)).reason())
          .contains("modified later");
    }
  }

  @Test
  void copyKeepsItsDataIfTheOverwrittenSourceIsInAGap() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.createBucket("bbb");
      var session = original.openSession();
      var startedAt = Instant.now();
      var source = original.commitRequest(session, "bbb", "old", WritePrecondition.NONE);
      long lostSeq = original.call(CatalogContract.COMMIT_OBJECT, source).seq();
      var copy = new ClientCopy("c".repeat(32), source.info(), WritePrecondition.NONE, "old");
      var shared = List.of(new SharedVersion("new", source.versionId(), null, copy));
      original.call(
          CatalogRetainedContract.SHARE_VERSIONS, new ShareVersions("bbb", shared, false));
      var overwrite = original.put(session, "bbb", "old");

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      for (var change : changes(original, 0)) {
        if (change.seq() != lostSeq) {
          rebuilt.call(REPLAY_CHANGES, new ReplayChanges(List.of(change), true));
        }
      }
      rebuilt.call(IMPORT_VERSION, importRequest(source, startedAt));
      rebuilt.call(FINISH_REBUILD, new FinishRebuild());

      var live = "SELECT count(*) FROM segment WHERE live AND owner_id = '";
      assertThat(rebuilt.sql(live + source.versionId() + "'")).isOne();
      var current = "SELECT count(*) FROM object WHERE version_id = '";
      assertThat(rebuilt.sql(current + overwrite.versionId() + "'")).isOne();
      assertThat(BucketUsageAudit.countMismatches(rebuilt)).isZero();
    }
  }

  @Test
  void gapIsRejectedUnlessAccepted() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.createBucket("aaa");
      original.createBucket("bbb");
      original.createBucket("ccc");
      var changes = changes(original, 0);
      var gap = List.of(changes.get(0), changes.get(2));
      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      assertThat(
              rebuilt.expectFailure(REPLAY_CHANGES, new ReplayChanges(gap, false)).detail("what"))
          .isEqualTo("journal-gap");
      assertThat(rebuilt.sql("SELECT count(*) FROM bucket")).isZero();
      rebuilt.call(REPLAY_CHANGES, new ReplayChanges(gap, true));
      rebuilt.call(FINISH_REBUILD, new FinishRebuild());
      assertThat(rebuilt.sql("SELECT count(*) FROM bucket")).isEqualTo(2);
      // The change log restarts after the gap.
      assertThat(rebuilt.call(GET_JOURNAL_STATE, new GetJournalState()).firstRetainedSeq())
          .isEqualTo(3);
    }
  }

  @Test
  @DisplayName("Rejected and abandoned writes are not imported")
  void importsOnlyWritesThatMayHaveCommitted() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.createBucket("bbb");
      var closedSession = original.openSession();
      var openSession = original.openSession();
      original.put(openSession, "bbb", "there");
      var rejected =
          original.commitRequest(openSession, "bbb", "there", new WritePrecondition(null, "*"));
      original.expectFailure(COMMIT_OBJECT, rejected);
      var abandoned = original.commitRequest(closedSession, "bbb", "there", WritePrecondition.NONE);
      original.call(CLOSE_SESSION, new CloseSession(closedSession));
      var last = original.commitRequest(openSession, "bbb", "there", WritePrecondition.NONE);
      var tooSmall = new QuotaChange(1L, null);
      original.call(
          UPDATE_BUCKET,
          new UpdateBucket(
              "bbb", null, null, null, null, null, null, tooSmall, null, null, null, null));
      var below = original.openSession();
      var early = original.nextId(below);
      original.call(RENEW_SESSION, new RenewSession(below, 1_000_000));

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      replay(rebuilt, changes(original, 0), new Random(1));
      var writeIds = List.of(rejected.versionId(), abandoned.versionId(), last.versionId(), early);
      assertThat(rebuilt.call(FIND_UNKNOWN_WRITES, new FindUnknownWrites(writeIds)).writeIds())
          .containsExactly(last.versionId());

      // A write that started before the key's last change is not imported.
      var before =
          new ImportVersion(
              "bbb", "there", last.versionId(), last.info(), last.segments(), Instant.EPOCH);
      assertThat(rebuilt.call(IMPORT_VERSION, before).reason()).contains("modified later");
      var after =
          new ImportVersion(
              "bbb",
              "there",
              last.versionId(),
              last.info(),
              last.segments(),
              Instant.now().plusSeconds(60));
      assertThat(rebuilt.call(IMPORT_VERSION, after).reason()).isNull();
      assertThat(rebuilt.call(IMPORT_VERSION, after).reason()).isNull();
      assertThat(rebuilt.call(FIND_UNKNOWN_VERSIONS, new FindUnknownWrites(writeIds)).writeIds())
          .containsExactlyInAnyOrder(rejected.versionId(), abandoned.versionId(), early);
      rebuilt.call(FINISH_REBUILD, new FinishRebuild());
      assertThat(rebuilt.sql("SELECT count(*) FROM version WHERE deleted_seq IS NULL"))
          .isEqualTo(1);
      assertThat(BucketUsageAudit.countMismatches(rebuilt)).isZero();
    }
  }

  private static ImportVersion importRequest(CommitObject put, Instant startedAt) {
    return new ImportVersion(
        put.bucket(), put.key(), put.versionId(), put.info(), put.segments(), startedAt);
  }

  @Test
  @DisplayName("G1: unjournaled versions are imported in order, unless they predate their bucket")
  void importsSuccessiveVersionsOfOneKey() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.createBucket("bbb");
      var startedAt = Instant.now();
      var session = original.openSession();
      var first = original.commitRequest(session, "bbb", "k", WritePrecondition.NONE);
      var second = original.commitRequest(session, "bbb", "k", WritePrecondition.NONE);
      var third = original.commitRequest(session, "bbb", "k", WritePrecondition.NONE);
      var old = original.commitRequest(session, "bbb", "old", WritePrecondition.NONE);

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      replay(rebuilt, changes(original, 0), new Random(1));
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(first, startedAt)).reason()).isNull();
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(second, startedAt)).reason()).isNull();
      assertThat(
              rebuilt.call(IMPORT_VERSION, importRequest(third, startedAt.plusMillis(1))).reason())
          .isNull();
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(old, Instant.EPOCH)).reason())
          .contains("modified later");
      rebuilt.call(FINISH_REBUILD, new FinishRebuild());
      assertThat(
              rebuilt.sql(
                  "SELECT count(*) FROM object WHERE replace(version_id::text, '-', '') = '"
                      + third.versionId()
                      + "'"))
          .isEqualTo(1);
      assertThat(rebuilt.sql("SELECT count(*) FROM object")).isEqualTo(1);
      assertThat(rebuilt.sql("SELECT count(*) FROM version WHERE deleted_seq IS NULL"))
          .isEqualTo(1);
    }
  }

  @Test
  @DisplayName("G1: a bucket that was created while the clock was ahead does not prevent an import")
  void timeInTheFutureDoesNotBlockImport() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.createBucket("bbb");
      var write =
          original.commitRequest(original.openSession(), "bbb", "k", WritePrecondition.NONE);
      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      replay(rebuilt, changes(original, 0), new Random(1));
      rebuilt.sql("UPDATE bucket SET created = now() + interval '10 years'");
      var tomorrow = Instant.now().plusSeconds(86_400);
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(write, tomorrow)).reason())
          .as("the clock may be behind")
          .contains("modified later");
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(write, Instant.now())).reason())
          .isNull();
    }
  }

  @Test
  @DisplayName("G1: restriping an older version does not prevent an import")
  void restripeDoesNotBlockImport() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      var workload = new RandomWorkload(original, 1);
      var early = Instant.now();
      original.put(workload.session(), "photos", "k");
      var startedAt = Instant.now();
      var first =
          original.call(FIND_OBJECT, new FindObject("photos", "k", null)).segments().getFirst();
      workload.restripe(first, new ErasureLayout(3, 1));
      var second =
          original.call(FIND_OBJECT, new FindObject("photos", "k", null)).segments().getFirst();
      workload.restripe(second, new ErasureLayout(4, 1));
      assertThat(original.sql("SELECT count(*) FROM segment WHERE restriped")).isEqualTo(2);
      var unjournaled =
          original.commitRequest(workload.session(), "photos", "k", WritePrecondition.NONE);

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      replay(rebuilt, changes(original, 0), new Random(1));
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(unjournaled, early)).reason())
          .as("started before the existing version was committed")
          .contains("modified later");
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(unjournaled, startedAt)).reason())
          .isNull();
      assertThat(rebuilt.sql("SELECT count(*) FROM segment WHERE live")).isEqualTo(1);
      assertThat(
              rebuilt.sql(
                  "SELECT count(*) FROM object WHERE replace(version_id::text, '-', '') = '"
                      + unjournaled.versionId()
                      + "'"))
          .isEqualTo(1);
    }
  }

  @Test
  void deleteAfterRestripeBlocksImport() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      var workload = new RandomWorkload(original, 1);
      original.put(workload.session(), "photos", "k");
      var first =
          original.call(FIND_OBJECT, new FindObject("photos", "k", null)).segments().getFirst();
      workload.restripe(first, new ErasureLayout(3, 1));
      var startedAt = Instant.now();
      original.call(
          DELETE_OBJECTS,
          new DeleteObjects("photos", List.of(new DeleteKey("k", null, WritePrecondition.NONE))));
      var unjournaled =
          original.commitRequest(workload.session(), "photos", "k", WritePrecondition.NONE);

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      replay(rebuilt, changes(original, 0), new Random(1));
      assertThat(rebuilt.call(IMPORT_VERSION, importRequest(unjournaled, startedAt)).reason())
          .contains("modified later");
    }
  }

  @Test
  @DisplayName("G1: a pack that is larger than its known shards may contain unjournaled writes")
  void findsPacksWithUnreferencedBytes() {
    try (var catalog = new CatalogFixture()) {
      catalog.createBucket("bbb");
      var session = catalog.openSession();
      var segment =
          RandomWorkload.packed(catalog.segment(session, 0, 0, 100, new ErasureLayout(2, 1)));
      catalog.call(
          COMMIT_OBJECT,
          CatalogFixture.commitRequest(
              session, "bbb", "k", WritePrecondition.NONE, List.of(segment)));
      var origin = segment.locations().getFirst().originId();
      var full = "packs/" + "a".repeat(16) + "-1";
      var other = "packs/" + "b".repeat(16) + "-1";
      var files = List.of(new PackFile(full, 5120), new PackFile(other, 64));
      assertThat(catalog.call(FIND_PACKS_WITH_GAPS, new FindPacksWithGaps(origin, files)).packs())
          .containsExactly(other);
      var longer = List.of(new PackFile(full, 5120 + 64));
      assertThat(catalog.call(FIND_PACKS_WITH_GAPS, new FindPacksWithGaps(origin, longer)).packs())
          .containsExactly(full);
    }
  }

  @Test
  @DisplayName("G1: a rejected write is journaled before the caller gets the failure")
  void rejectionIsJournaledBeforeResponse() {
    try (var catalog = new CatalogFixture(FENCED_CONFIG)) {
      catalog.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
      var journalCalls = new AtomicInteger();
      catalog.bus.handle(
          JournalContract.SYNC,
          _ -> {
            journalCalls.incrementAndGet();
            return Future.succeededFuture(new JournalSynced(1));
          });
      catalog.createBucket("bbb");
      var session = catalog.openSession();
      catalog.put(session, "bbb", "k");
      int before = journalCalls.get();
      var again = catalog.commitRequest(session, "bbb", "k", new WritePrecondition(null, "*"));
      assertThat(catalog.expectFailure(COMMIT_OBJECT, again).code())
          .isEqualTo(FailureCode.PRECONDITION_FAILED);
      assertThat(journalCalls.get()).isEqualTo(before + 1);
    }
  }

  @Test
  void rebuildImportsNeitherAbandonedWritesNorRejectedRewrites() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.createBucket("bbb");
      var session = original.openSession();
      var accepted = rewrittenRequest(original, session);
      var rejected = rewrittenRequest(original, session);
      original.call(COMMIT_OBJECT, accepted);
      assertThat(original.expectFailure(COMMIT_OBJECT, rejected).code())
          .isEqualTo(FailureCode.PRECONDITION_FAILED);

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      rebuilt.call(REPLAY_CHANGES, new ReplayChanges(changes(original, 0), false));

      var writeIds =
          List.of(
              accepted.versionId(), rejected.versionId(), rejected.segments().getFirst().writeId());
      assertThat(rebuilt.call(FIND_UNKNOWN_WRITES, new FindUnknownWrites(writeIds)).writeIds())
          .isEmpty();
      var found =
          original.call(
              CatalogContract.FIND_OBJECT,
              new CatalogContract.FindObject("bbb", "k", null, null, null));
      assertThat(found.segments()).isEqualTo(accepted.segments());
    }
  }

  private static CommitObject rewrittenRequest(CatalogFixture catalog, String session) {
    var versionId = catalog.nextId(session);
    var request = catalog.commitRequest(session, "bbb", "k", new WritePrecondition(null, "*"));
    return new CommitObject(
        session,
        "bbb",
        "k",
        versionId,
        request.info(),
        request.segments(),
        request.condition(),
        0,
        null);
  }

  @Test
  @DisplayName("A catalog that has not been compared with the origins rejects requests")
  void fencedCatalogRejectsRequests() {
    try (var fenced = new CatalogFixture(FENCED_CONFIG)) {
      var failure =
          fenced.expectFailure(
              CREATE_UPLOAD,
              new CreateUpload(
                  "bbb", "k", CatalogFixture.info(0, "").withAttributes(Map.of("owner", "bob"))));
      assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
      assertThat(failure.detail("what")).isEqualTo("catalog");
      fenced.call(SET_FENCE, new SetFence(FenceCode.LOST, "it is empty", null));
      assertThat(fenced.expectFailure(DELETE_BUCKET, new DeleteBucket("b")).detail("hint"))
          .contains("rebuild-catalog");
      fenced.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
      assertThat(fenced.expectFailure(BEGIN_REBUILD, new BeginRebuild(true)).code())
          .isEqualTo(FailureCode.CONFLICT);
    }
  }
}
