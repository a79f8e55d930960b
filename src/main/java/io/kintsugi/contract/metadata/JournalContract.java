package io.kintsugi.contract.metadata;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Event-bus API of the journal, which replicates every catalog change to the origins so that the
/// catalog can be rebuilt from them.
public final class JournalContract {
  public static final RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus> STATUS =
      new RpcMethod<>(
          "journal.call.status.v1", SubsystemStatus.GetStatus.class, SubsystemStatus.class);

  /// Responds once every change committed before the request is durable on enough origins.
  /// Idempotent; fails with TIMEOUT after 10 seconds.
  public static final RpcMethod<SyncJournal, JournalSynced> SYNC =
      new RpcMethod<>("journal.call.sync.v1", SyncJournal.class, JournalSynced.class, 10_000)
          .singleton();

  /// Updates the membership files and responds once the origins that are not draining hold the
  /// whole journal. Idempotent; the work continues after a TIMEOUT.
  public static final RpcMethod<RepairJournal, EmptyResponse> REPAIR =
      new RpcMethod<>("journal.call.repair.v1", RepairJournal.class, EmptyResponse.class, 25_000)
          .singleton();

  /// Replaces all journal files of earlier key generations by snapshots. Fails unless every origin
  /// is then rid of them. Idempotent; the work continues after a TIMEOUT.
  public static final RpcMethod<PurgeJournal, EmptyResponse> PURGE =
      new RpcMethod<>("journal.call.purge.v1", PurgeJournal.class, EmptyResponse.class, 600_000)
          .singleton();

  /// Like [#SYNC], and then updates the membership files on the reachable origins.
  public static final RpcMethod<PublishMembership, EmptyResponse> PUBLISH_MEMBERSHIP =
      new RpcMethod<>(
              "journal.call.publish-membership.v1",
              PublishMembership.class,
              EmptyResponse.class,
              20_000)
          .singleton();

  public static final RpcMethod<GetJournal, JournalView> GET_JOURNAL =
      new RpcMethod<>("journal.call.get-journal.v1", GetJournal.class, JournalView.class)
          .singleton();

  /// Starts rebuilding the catalog from the origins; poll [#GET_JOURNAL] for progress. Fails with
  /// CONFLICT if the catalog is in use or a rebuild is running.
  public static final RpcMethod<StartRebuild, JournalView> START_REBUILD =
      new RpcMethod<>("journal.call.start-rebuild.v1", StartRebuild.class, JournalView.class)
          .singleton();

  /// Founds a new store on blank origins. Has no effect on a store that is in service. Fails with
  /// CONFLICT if an origin belongs to a store, or might.
  public static final RpcMethod<FoundStore, StoreFounded> FOUND_STORE =
      new RpcMethod<>("journal.call.found-store.v1", FoundStore.class, StoreFounded.class, 60_000)
          .singleton();

  /// Polled by the catalog of every cluster node, which adopts the fence state.
  public static final RpcMethod<GetVerdict, Verdict> GET_VERDICT =
      new RpcMethod<>("journal.call.get-verdict.v1", GetVerdict.class, Verdict.class, 2_000);

  /// Published before the catalog is fenced because another node writes to the same origins.
  public static final Topic<WriterDetected> WRITER_DETECTED =
      new Topic<>("journal.event.writer-detected.v1", WriterDetected.class).local();

  public record WriterDetected() {}

  /// Requests the result of comparing the catalog with the journal.
  ///
  /// @param rollbackReason a rollback of the database that the caller has detected, or null. It
  ///   fences the catalog
  public record GetVerdict(@Nullable String rollbackReason) {}

  /// The result of [GetVerdict].
  ///
  /// @param node the node that runs the journal
  /// @param fence null until that node has completed its first comparison
  public record Verdict(String node, @Nullable FenceState fence) {}

  /// Options for founding a store.
  ///
  /// @param force found it although some origins cannot be read
  public record FoundStore(boolean force) {}

  /// The result of [FoundStore].
  ///
  /// @param created false if the store already existed
  public record StoreFounded(String clusterId, boolean created) {}

  public record RepairJournal() {}

  /// Names the oldest key generation whose files are kept.
  public record PurgeJournal(int generation) {}

  public record PublishMembership() {}

  /// Options of a sync.
  ///
  /// @param oneNodeSuffices accept copies that are all on one node of a large cluster. Only for
  ///   removals, with which an operator returns the last node to service
  /// @param witnessed also record the sequence number in every origin's membership file, so that
  ///   any one origin reveals a database that lacks these changes. Slow origins are not waited for
  /// @param seal the witnesses also record that no change follows without notice; null means false
  /// @param committed the only change that the caller waits for, to spare the journal reading it
  public record SyncJournal(
      boolean oneNodeSuffices,
      boolean witnessed,
      @Nullable Boolean seal,
      @Nullable Change committed) {
    public static final SyncJournal WITNESSED = new SyncJournal(false, true, null, null);
    public static final SyncJournal SEALED = new SyncJournal(false, true, true, null);

    public SyncJournal(boolean oneNodeSuffices) {
      this(oneNodeSuffices, false, null, null);
    }

    public SyncJournal() {
      this(false);
    }
  }

  /// Sequence number of the last change that is durable on enough origins.
  public record JournalSynced(long seq) {}

  public record GetJournal() {}

  /// Replication state of the journal.
  ///
  /// @param durableSeq the last change that is durable on enough origins; 0 before the first
  /// @param copies the number of origins that should hold each change
  /// @param origins the origins currently written to
  /// @param rebuild the latest rebuild since the node started, or null
  public record JournalView(
      FenceCode state,
      @Nullable String reason,
      long durableSeq,
      int copies,
      List<String> origins,
      @Nullable String warning,
      @Nullable RebuildView rebuild) {
    public JournalView {
      origins = List.copyOf(origins);
    }
  }

  /// Options of a catalog rebuild.
  ///
  /// @param dryRun only report what would be restored
  /// @param acceptGap continue although changes are, or may be, missing
  /// @param fromEmpty discard the current catalog contents first
  /// @param discardJournals origins whose journals hold an abandoned history. These are not read,
  ///   and are deleted once the catalog has been restored from the others
  public record StartRebuild(
      boolean dryRun, boolean acceptGap, boolean fromEmpty, List<String> discardJournals) {
    public StartRebuild {
      discardJournals = List.copyOf(discardJournals);
    }

    public StartRebuild(boolean dryRun, boolean acceptGap, boolean fromEmpty) {
      this(dryRun, acceptGap, fromEmpty, List.of());
    }
  }

  public enum RebuildPhase implements LabeledEnum {
    READING,
    LOADING,
    REPLAYING,
    IMPORTING,
    FINISHING,
    DONE,
    FAILED
  }

  /// How far the current phase of a rebuild has come, in journal bytes, snapshot records, changes
  /// or searched origins.
  ///
  /// @param total 0 if the phase has nothing to count
  public record RebuildProgress(long completed, long total) {
    public static final RebuildProgress NONE = new RebuildProgress(0, 0);
  }

  /// Progress and result of a catalog rebuild.
  ///
  /// @param fromSeq the catalog's last change before the rebuild
  /// @param toSeq the last change found on the origins
  /// @param seq the last change applied so far
  /// @param snapshotSeq the snapshot that was loaded, or 0 if none
  /// @param sources origins whose journals were read
  /// @param gaps ranges of changes missing from all origins, such as `17..20`
  /// @param refused rejected files and records, with reasons
  /// @param uncertain complete but unjournaled object versions that were adopted
  /// @param notAdopted unjournaled versions that were skipped, with reasons
  /// @param lossAccepted whether the rebuild skips changes that are missing, may be missing or are
  ///   in discarded journals
  /// @param caveat what the readable origins cannot rule out, or null
  /// @param counts row counts of the rebuilt catalog (projected in a dry run)
  /// @param error the failure message, or null
  public record RebuildView(
      boolean dryRun,
      RebuildPhase phase,
      RebuildProgress progress,
      long fromSeq,
      long toSeq,
      long seq,
      long snapshotSeq,
      List<String> sources,
      List<String> gaps,
      List<String> refused,
      List<String> uncertain,
      List<String> notAdopted,
      boolean lossAccepted,
      @Nullable String caveat,
      Map<String, Long> counts,
      Instant started,
      @Nullable Instant ended,
      @Nullable String error) {
    public RebuildView {
      sources = List.copyOf(sources);
      gaps = List.copyOf(gaps);
      refused = List.copyOf(refused);
      uncertain = List.copyOf(uncertain);
      notAdopted = List.copyOf(notAdopted);
      counts = Map.copyOf(counts);
    }
  }

  private JournalContract() {}
}
