package io.kintsugi.core.diagnostics;

import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Named steps at which crash-recovery tests can kill the process.
///
/// With the system property `kintsugi.crash=<point>:<n>`, the process kills itself the n-th time it
/// reaches that point. The suffix `:serving` ignores hits during startup. Without the property,
/// crash points do nothing.
public enum CrashPoint {
  /// A write has acquired its session.
  WRITE_STARTED,
  /// A segment's layout and origins are chosen, but nothing is written.
  WRITE_PLACED,
  /// A shard file is partially written.
  SHARD_STARTED,
  /// A shard file is written but not flushed.
  SHARD_WRITTEN,
  /// A shard file is flushed, but its directory is not.
  SHARD_FLUSHED,
  /// A shard file and its directory are flushed; the response is not sent.
  SHARD_DURABLE,
  /// A segment that missed its quorum is being read back and written to other origins.
  WRITE_REWRITING,
  /// A quorum of shards is durable; the commit is not requested.
  WRITE_DURABLE,
  /// Before a batch of object writes commits.
  OBJECT_COMMITTING,
  /// After a batch of object writes commits, before the responses.
  OBJECT_COMMITTED,
  /// The writer has the commit response; the client does not.
  WRITE_COMMITTED,
  /// A write has failed; its shards are not reported.
  WRITE_FAILED,
  /// Before the shards of failed writes become garbage.
  DISCARD_COMMITTING,
  /// After the shards of failed writes became garbage, before the response.
  DISCARD_COMMITTED,
  /// An empty pack is created and its directory is flushed.
  PACK_CREATED,
  /// Records are appended to a pack but not flushed.
  PACK_WRITTEN,
  /// Pack records are flushed; the response is not sent.
  PACK_FLUSHED,
  /// A pack is sealed but not closed.
  PACK_SEALED,
  /// A pack write or flush has failed; its records are not yet rewritten.
  PACK_FAILED,
  /// Before a part commits.
  PART_COMMITTING,
  /// After a part commits, before journaling and the response.
  PART_COMMITTED,
  /// Before a part that refers to the data of its source commits.
  REFERENCE_COMMITTING,
  /// After a part that refers to the data of its source commits, before journaling and the
  /// response.
  REFERENCE_COMMITTED,
  /// Before a multipart completion commits.
  UPLOAD_COMMITTING,
  /// After a multipart completion commits, before journaling and the response.
  UPLOAD_COMMITTED,
  /// Before versions that share the data of others commit.
  SHARE_COMMITTING,
  /// After a copy that shares its source's data commits, before journaling and the response.
  SHARE_COMMITTED,
  /// Before a purge of retained versions commits.
  PURGE_COMMITTING,
  /// After a purge of retained versions commits, before journaling.
  PURGE_COMMITTED,
  /// A copy has read its entire source; the target is not sealed.
  COPY_READ,
  /// Before deletions commit.
  DELETE_COMMITTING,
  /// After deletions commit, before journaling and the response.
  DELETE_COMMITTED,
  /// Before a page of a restore commits.
  RESTORE_PAGE_COMMITTING,
  /// After a page of a restore commits, before journaling.
  RESTORE_PAGE_COMMITTED,
  /// Before a page of a move commits.
  MOVE_PAGE_COMMITTING,
  /// After a page of a move commits, before journaling.
  MOVE_PAGE_COMMITTED,
  /// A write to a journaled table is committed but not in the change log.
  ROWS_QUEUED,
  /// The journal has read new changes but not written them.
  JOURNAL_PENDING,
  /// A journal record is written to one origin but not flushed.
  JOURNAL_WRITTEN,
  /// A journal record is flushed on one origin; the response is not sent.
  JOURNAL_FLUSHED,
  /// A change is journaled; the caller that waits for it is not notified.
  JOURNAL_SYNCED,
  /// A rebuild has marked the catalog as rebuilding; nothing is loaded.
  REBUILD_STARTED,
  /// A rebuild has replayed the journal, but not imported the latest writes.
  REBUILD_REPLAYED,
  /// A rebuild is committed; the catalog is not compared with the origins again.
  REBUILD_FINISHED,
  /// A database repair is recorded; the old database is not set aside.
  REPAIR_RECORDED,
  /// The old database is set aside; there is no new one.
  REPAIR_MOVED,
  /// The new database is running but has no schema.
  REPAIR_CREATED,
  /// The rebuilt catalog is in service; the result of the repair is not recorded.
  REPAIR_REBUILT,
  /// A heal task is claimed; nothing is read.
  HEAL_CLAIMED,
  /// Blocks are reconstructed and written, but not verified or sealed. In a pack batch, records are
  /// read but not written.
  HEAL_READ,
  /// Reconstructed shards are flushed but not read back.
  HEAL_BUILT,
  /// Reconstructed shards are verified; their locations are not updated.
  HEAL_VERIFIED,
  /// The shards of a run are reconstructed, and small ones are sent; none is flushed.
  RUN_REBUILT,
  /// An origin has written all files of a run, but not flushed them.
  RUN_WRITTEN,
  /// An origin has flushed the files of a run, but acknowledged none.
  RUN_FLUSHED,
  /// All shards of a run are read back; their shared transaction has not started.
  RUN_VERIFIED,
  /// Before a shard location update commits.
  MOVE_COMMITTING,
  /// After a shard location update commits, before the response.
  MOVE_COMMITTED,
  /// The healer has updated the locations; the verification result is not recorded.
  HEAL_MOVED,
  /// Before a heal completion commits.
  HEAL_COMMITTING,
  /// After a heal completion commits, before the response.
  HEAL_COMMITTED,
  /// Before the assignment of a storage class commits.
  ASSIGN_COMMITTING,
  /// The shards of a restripe are written and verified; the swap is not requested.
  RESTRIPE_VERIFIED,
  /// Before the swap of a restriped segment commits.
  SWAP_COMMITTING,
  /// After the swap of a restriped segment commits, before journaling and the response.
  SWAP_COMMITTED,
  /// Before the conversion of dead segments to garbage shards commits.
  RETIRE_COMMITTING,
  /// After dead segments become garbage shards, before the response.
  RETIRE_COMMITTED,
  /// GC has listed deletable shards but not deleted any.
  GC_LISTED,
  /// Before a file is deleted.
  CLEANUP_DELETING,
  /// A file is deleted; its directory is not flushed.
  CLEANUP_DELETED,
  /// Directories are flushed after deletions or moves; the response is not sent.
  CLEANUP_FLUSHED,
  /// GC has deleted garbage shards but not reported them to the catalog.
  GC_DELETED,
  /// Before the confirmation of deleted garbage shards commits.
  CONFIRM_COMMITTING,
  /// After the confirmation of deleted garbage shards commits, before the response.
  CONFIRM_COMMITTED,
  /// Orphans are marked for deletion; the time of marking is not recorded.
  ORPHAN_MARKED,
  /// GC has classified marked orphans but not acted on them.
  GC_CLASSIFIED,
  /// Before an orphan is moved to quarantine.
  CLEANUP_QUARANTINING,
  /// An orphan is moved to quarantine; no directory is flushed.
  CLEANUP_QUARANTINED,
  /// A referenced file is restored from quarantine; no directory is flushed.
  CLEANUP_RESTORED,
  /// Before the outcome for marked orphans commits.
  ORPHAN_COMMITTING,
  /// After the outcome for marked orphans commits, before the response.
  ORPHAN_COMMITTED,
  /// The live records of a sparse pack are verified but not copied.
  COMPACT_READ,
  /// Copies of the live records are flushed; the response is not sent.
  COMPACT_COPIED,
  /// Before the new locations of compacted records commit.
  RECORDS_COMMITTING,
  /// After the new locations of compacted records commit, before the response.
  RECORDS_COMMITTED,
  /// The compactor has relocated one batch and continues with the same pack.
  COMPACT_MOVED,
  /// A pack has no live records but is not marked for deletion.
  COMPACT_EMPTIED,
  /// A pack is moved to quarantine; no folder is flushed.
  PACK_QUARANTINED,
  /// A pack is deleted from quarantine; the directory is not flushed.
  PACK_REMOVED,
  /// The catalog has the next version of the key ring; no node has stored it.
  KEYS_SWAPPED,
  /// A node has stored the next version of the key ring, but not replaced its cluster key.
  KEYS_STORED,
  /// An origin has the next version of the key ring in its spare file, but not in its marker.
  KEYS_SPARE_WRITTEN,
  /// The next version of an origin's marker is written, but has not replaced the present one.
  MARKER_WRITTEN,
  /// An origin's marker is replaced; its directory is not flushed.
  MARKER_REPLACED,
  /// A migration has run; the transaction of its schema's migrations is not committed.
  UPGRADE_MIGRATING,
  /// The catalog is migrated; the data directory, or `postgres` in it, lacks the new stamp.
  UPGRADE_STAMPING,
  /// A page of the catalog's digests is encrypted anew; the pass has not ended.
  DIGESTS_REWRITTEN,
  /// A replica has caught up and stored its handover request, but not sent it.
  SITE_PROMOTING,
  /// A demoted site has become a replica; the response to the handover is not sent.
  SITE_ACCEPTED,
  /// A promoting site has the response to its handover, but is not the primary yet.
  SITE_HANDED_OVER,
  /// A replica has stored a page of its primary's changes, but copied none of them.
  SITE_FEED_STORED,
  /// A replica has copied a key, which is still in its backlog.
  SITE_KEY_COPIED,
  /// An import that moves has read a batch of copies back, but not compared their metadata.
  IMPORT_READ_BACK,
  /// An import that moves is about to delete a batch of versions at the source.
  IMPORT_RELEASING,
  /// The source has deleted a batch of moved versions; they are not counted.
  IMPORT_RELEASED,
  /// An import that moves has enabled versioning at the source, and deleted nothing since.
  IMPORT_FROZEN,

  /// A tree file is flushed on all target origins but not visible.
  TREE_SEALED,
  /// A tree write intent is recorded; no replica has its final name.
  TREE_WRITE_RECORDED,
  /// At least one replica of a tree file has its final name.
  TREE_PUBLISHED,
  /// A tree delete intent is recorded; the files still exist.
  TREE_DELETE_RECORDED,

  /// The directory of a marker exists; the marker is not recorded.
  TREE_DIRECTORY_CREATED;

  /// The system property that selects a crash point.
  public static final String PROPERTY = "kintsugi.crash";

  /// A constant, so that the JIT compiler removes the checks when no crash is configured.
  private static final @Nullable CrashInjector INJECTOR =
      CrashInjector.parse(System.getProperty(PROPERTY));

  /// Kills the process if it is configured to crash at this occurrence of this point.
  public void hit() {
    if (INJECTOR != null) {
      INJECTOR.hit(this);
    }
  }

  /// Signals that startup has finished.
  public static void markServing() {
    if (INJECTOR != null) {
      INJECTOR.markServing();
    }
  }

  /// Returns the name used in the system property, such as `write.started`.
  public String externalName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '.');
  }

  /// Returns the configured crash point and occurrence, if any.
  public static Optional<String> armed() {
    return Optional.ofNullable(INJECTOR).map(CrashInjector::toString);
  }
}
