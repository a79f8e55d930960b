package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs used by the journal to read the change log, take snapshots, fence a stale catalog
/// and rebuild it from the origins.
public final class CatalogJournalContract {
  /// The name of the lease under which the journal runs.
  public static final String LEASE = "journal";

  /// The epoch of a lease that no node has taken yet.
  public static final long NO_EPOCH = 0;

  /// The snapshot table that holds the rows of all journaled tables.
  public static final String JOURNALED_ROW_TABLE = "journaled_row";

  /// The journaled tables that a rebuild reports, with the names of their counts.
  public static final Map<String, String> COUNTED_ROWS =
      Map.of(
          "policy",
          "policies",
          "access.app_user",
          "users",
          "access.credential",
          "credentials",
          "alert.rule",
          "alert_rules",
          "alert.channel",
          "alert_channels",
          "notification_target",
          "notification_targets",
          "storage_class",
          "storage_classes");

  /// A best-effort notification that the change log has new entries.
  public static final Topic<ChangesAvailable> CHANGES_AVAILABLE =
      new Topic<>("catalog.event.changes-available.v1", ChangesAvailable.class);

  /// Published when the catalog is fenced or unfenced.
  public static final Topic<FenceState> FENCE_CHANGED =
      new Topic<>("catalog.event.fence-changed.v1", FenceState.class).local();

  public static final RpcMethod<GetJournalState, JournalState> GET_JOURNAL_STATE =
      new RpcMethod<>(
          "catalog.call.get-journal-state.v1", GetJournalState.class, JournalState.class);
  public static final RpcMethod<ReadChanges, ChangePage> READ_CHANGES =
      new RpcMethod<>("catalog.call.read-changes.v1", ReadChanges.class, ChangePage.class);
  public static final RpcMethod<SetFence, FenceState> SET_FENCE =
      new RpcMethod<>("catalog.call.set-fence.v1", SetFence.class, FenceState.class).local();

  /// Fails with UNAVAILABLE while the catalog is fenced.
  public static final RpcMethod<CheckFence, EmptyResponse> CHECK_FENCE =
      new RpcMethod<>("catalog.call.check-fence.v1", CheckFence.class, EmptyResponse.class);

  /// Responds once every committed write to a journaled table is on the origins, or at once if
  /// there is no shard origin. Fails with TIMEOUT if the journal cannot be written.
  public static final RpcMethod<AwaitJournal, EmptyResponse> AWAIT_JOURNAL =
      new RpcMethod<>("catalog.call.await-journal.v1", AwaitJournal.class, EmptyResponse.class);

  /// Opens a consistent view of the journaled tables, in place of the previous one, and returns its
  /// sequence number. It is closed after its last page, or if it is not read for 30 seconds.
  public static final RpcMethod<CreateSnapshot, SnapshotCreated> CREATE_SNAPSHOT =
      new RpcMethod<>(
              "catalog.call.create-snapshot.v1", CreateSnapshot.class, SnapshotCreated.class)
          .local();

  /// Returns the last page only after all others, and after a search for damage in the database,
  /// which can take hours. Otherwise fails with UNAVAILABLE, and the snapshot cannot be continued.
  public static final RpcMethod<ReadSnapshot, SnapshotPage> READ_SNAPSHOT =
      new RpcMethod<>(
              "catalog.call.read-snapshot.v1", ReadSnapshot.class, SnapshotPage.class, 86_400_000)
          .local();

  /// Deletes all changes up to a sequence number. The caller must ensure that enough origins store
  /// those changes, or a complete snapshot that covers them.
  public static final RpcMethod<TruncateChanges, EmptyResponse> TRUNCATE_CHANGES =
      new RpcMethod<>(
          "catalog.call.truncate-changes.v1",
          TruncateChanges.class,
          EmptyResponse.class,
          86_400_000);

  /// Like all RPCs that write during a rebuild, fails with CONFLICT (`what=catalog`) unless the
  /// catalog is fenced, and with CONFLICT (`what=lease`) unless its `epoch` is that of [#LEASE].
  public static final RpcMethod<BeginRebuild, JournalState> BEGIN_REBUILD =
      new RpcMethod<>(
          "catalog.call.begin-rebuild.v1", BeginRebuild.class, JournalState.class, 120_000);

  public static final RpcMethod<LoadSnapshot, EmptyResponse> LOAD_SNAPSHOT =
      new RpcMethod<>(
          "catalog.call.load-snapshot.v1", LoadSnapshot.class, EmptyResponse.class, 120_000);
  public static final RpcMethod<ReplayChanges, ReplayResult> REPLAY_CHANGES =
      new RpcMethod<>(
          "catalog.call.replay-changes.v1", ReplayChanges.class, ReplayResult.class, 120_000);

  /// Makes the journaled tables, such as those of users, equal to what has been replayed.
  public static final RpcMethod<RestoreTables, EmptyResponse> RESTORE_TABLES =
      new RpcMethod<>(
          "catalog.call.restore-tables.v1", RestoreTables.class, EmptyResponse.class, 86_400_000);

  public static final RpcMethod<FindUnknownWrites, UnknownWrites> FIND_UNKNOWN_WRITES =
      new RpcMethod<>(
          "catalog.call.find-unknown-writes.v1", FindUnknownWrites.class, UnknownWrites.class);

  /// Returns those of the ids that name neither a version nor a completed multipart upload.
  public static final RpcMethod<FindUnknownWrites, UnknownWrites> FIND_UNKNOWN_VERSIONS =
      new RpcMethod<>(
          "catalog.call.find-unknown-versions.v1", FindUnknownWrites.class, UnknownWrites.class);

  /// Counts the object versions that have too few shards without the given origins.
  public static final RpcMethod<CountUnreadable, UnreadableCount> COUNT_UNREADABLE =
      new RpcMethod<>(
          "catalog.call.count-unreadable.v1",
          CountUnreadable.class,
          UnreadableCount.class,
          86_400_000);

  /// Finds the packs that may contain shards unknown to the catalog.
  public static final RpcMethod<FindPacksWithGaps, PacksWithGaps> FIND_PACKS_WITH_GAPS =
      new RpcMethod<>(
          "catalog.call.find-packs-with-gaps.v1",
          FindPacksWithGaps.class,
          PacksWithGaps.class,
          120_000);

  public static final RpcMethod<ImportVersion, ImportResult> IMPORT_VERSION =
      new RpcMethod<>("catalog.call.import-version.v1", ImportVersion.class, ImportResult.class);
  public static final RpcMethod<FinishRebuild, CatalogContents> FINISH_REBUILD =
      new RpcMethod<>(
          "catalog.call.finish-rebuild.v1", FinishRebuild.class, CatalogContents.class, 86_400_000);

  public record ChangesAvailable() {}

  public record GetJournalState() {}

  public record CheckFence() {}

  public record AwaitJournal() {}

  /// The state of the catalog's change log.
  ///
  /// @param seq the sequence number of the last change, or 0 if there is none
  /// @param firstRetainedSeq the oldest change still in the log, or `seq + 1` if the log is empty
  /// @param maxParity the highest parity count of any bucket or storage class
  /// @param rebuilding whether a rebuild has started but not finished
  public record JournalState(
      String clusterId,
      long seq,
      long firstRetainedSeq,
      int maxParity,
      boolean rebuilding,
      FenceState fence) {}

  /// Whether the catalog is fenced, and why.
  ///
  /// @param reason an explanation for operators; null if not fenced
  public record FenceState(FenceCode code, @Nullable String reason) {
    public boolean isUnfenced() {
      return code == FenceCode.READY;
    }
  }

  /// Fences or unfences the catalog.
  ///
  /// @param clusterId the id for an empty catalog to adopt, or null. Fails with CONFLICT
  ///   (`what=cluster`) if a non-empty catalog has a different id.
  public record SetFence(FenceCode code, @Nullable String reason, @Nullable String clusterId) {}

  /// Reads 1 to 10,000 changes in order. `maxBytes` is a soft limit; the first change may exceed
  /// it.
  public record ReadChanges(long afterSeq, int max, int maxBytes) {}

  public record ChangePage(List<Change> changes, boolean more) {
    public ChangePage {
      changes = List.copyOf(changes);
    }
  }

  /// One entry of the change log.
  ///
  /// @param seq the sequence number, which follows commit order
  /// @param kind the stored name of a `ChangeKind`; a string, so that unknown kinds are preserved
  /// @param at the start time of the transaction
  /// @param bodyJson the payload, whose schema depends on `kind`
  public record Change(long seq, String kind, Instant at, String bodyJson) {}

  public record CreateSnapshot() {}

  public record SnapshotCreated(long snapshotId, long seq) {}

  /// Reads the next page. `after` is 0, and then the previous page's `nextAfter`.
  public record ReadSnapshot(long snapshotId, long after, int max, int maxBytes) {}

  /// One page of a snapshot. `nextAfter` is null on the last page.
  public record SnapshotPage(List<SnapshotRow> rows, @Nullable Long nextAfter) {
    public SnapshotPage {
      rows = List.copyOf(rows);
    }
  }

  /// A row of a table, as JSON.
  ///
  /// @param maybeEncrypted whether it may belong to an encrypted object although it does not say so
  public record SnapshotRow(String table, String rowJson, boolean maybeEncrypted) {
    public SnapshotRow(String table, String rowJson) {
      this(table, rowJson, false);
    }
  }

  /// Names the last change to delete.
  ///
  /// @param keepsWindow spares the recent changes, for readers who follow the log
  public record TruncateChanges(long upToSeq, boolean keepsWindow) {
    public TruncateChanges(long upToSeq) {
      this(upToSeq, false);
    }
  }

  /// Starts or resumes a rebuild.
  ///
  /// @param fromEmpty deletes the catalog's contents first
  public record BeginRebuild(boolean fromEmpty, long epoch) {
    public BeginRebuild(boolean fromEmpty) {
      this(fromEmpty, NO_EPOCH);
    }
  }

  /// Loads snapshot rows, in any order. Idempotent.
  ///
  /// @param seq the snapshot's sequence number on the last request, otherwise null
  public record LoadSnapshot(List<SnapshotRow> rows, @Nullable Long seq, long epoch) {
    public LoadSnapshot(List<SnapshotRow> rows, @Nullable Long seq) {
      this(rows, seq, NO_EPOCH);
    }

    public LoadSnapshot {
      rows = List.copyOf(rows);
    }
  }

  /// Replays changes, skipping those the catalog already has.
  ///
  /// @param acceptGap tolerates missing sequence numbers, which otherwise fail with CONFLICT
  ///   (`what=journal-gap`)
  /// @param lastSeq where the replay into an emptied catalog will end, or null. Changes long before
  ///   it are not kept in the change log
  public record ReplayChanges(
      List<Change> changes, boolean acceptGap, long epoch, @Nullable Long lastSeq) {
    public ReplayChanges(List<Change> changes, boolean acceptGap, long epoch) {
      this(changes, acceptGap, epoch, null);
    }

    public ReplayChanges(List<Change> changes, boolean acceptGap) {
      this(changes, acceptGap, NO_EPOCH);
    }

    public ReplayChanges {
      changes = List.copyOf(changes);
    }
  }

  public record ReplayResult(long seq) {}

  public record RestoreTables(long epoch) {}

  /// Finds the writes that are not in the catalog but may have been committed. Excludes rejected
  /// writes and those their session can no longer commit.
  public record FindUnknownWrites(List<String> writeIds) {
    public FindUnknownWrites {
      writeIds = List.copyOf(writeIds);
    }
  }

  public record CountUnreadable(List<String> missingOriginIds) {
    public CountUnreadable {
      missingOriginIds = List.copyOf(missingOriginIds);
    }
  }

  public record UnreadableCount(long versions) {}

  public record UnknownWrites(List<String> writeIds) {
    public UnknownWrites {
      writeIds = List.copyOf(writeIds);
    }
  }

  /// Up to 1,000 packs of one origin with their actual file sizes.
  public record FindPacksWithGaps(String originId, List<PackFile> packs) {
    public FindPacksWithGaps {
      packs = List.copyOf(packs);
    }
  }

  public record PackFile(String pack, long sizeBytes) {}

  /// Packs whose size differs from the total size of their known shards.
  public record PacksWithGaps(List<String> packs) {
    public PacksWithGaps {
      packs = List.copyOf(packs);
    }
  }

  /// Imports a version that is complete on the origins but missing from the journal. Idempotent.
  ///
  /// @param startedAt when the write started
  public record ImportVersion(
      String bucket,
      String key,
      String versionId,
      ObjectInfo info,
      List<Segment> segments,
      Instant startedAt,
      long epoch) {
    public ImportVersion {
      segments = List.copyOf(segments);
    }

    public ImportVersion(
        String bucket,
        String key,
        String versionId,
        ObjectInfo info,
        List<Segment> segments,
        Instant startedAt) {
      this(bucket, key, versionId, info, segments, startedAt, NO_EPOCH);
    }

    public ImportVersion withSegments(List<Segment> newSegments) {
      return new ImportVersion(bucket, key, versionId, info, newSegments, startedAt, epoch);
    }

    public ImportVersion withEpoch(long newEpoch) {
      return new ImportVersion(bucket, key, versionId, info, segments, startedAt, newEpoch);
    }
  }

  /// The result of an import; `reason` explains why the version was skipped, or is null on success.
  public record ImportResult(@Nullable String reason) {}

  public record FinishRebuild(long epoch) {
    public FinishRebuild() {
      this(NO_EPOCH);
    }
  }

  /// The last sequence number and the row counts by entity, such as `buckets`, after a rebuild.
  public record CatalogContents(long seq, Map<String, Long> counts) {
    public CatalogContents {
      counts = Map.copyOf(counts);
    }
  }

  private CatalogJournalContract() {}
}
