package io.kintsugi.metadata.journal.write;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.RecordNodes;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.LocalWitness;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.metadata.journal.PoolMembershipStore;
import io.kintsugi.metadata.journal.recovery.JournalCoverage;
import io.kintsugi.metadata.journal.recovery.JournalInventory;
import io.kintsugi.metadata.journal.recovery.JournalInventory.OriginJournal;
import io.kintsugi.metadata.journal.recovery.JournalInventory.Snapshot;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader.ReadMode;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Restores the journal's copy count when an origin is lost or drained, keeps the membership files
/// current, and bounds the journal's size by writing snapshots and pruning the files they
/// supersede.
///
/// A start reads only the journal's end. The rest is verified here, before anything is deleted.
///
/// Its tasks run one at a time, concurrently with the replication of new changes.
public final class JournalMaintenance {
  private static final Logger LOG = LoggerFactory.getLogger(JournalMaintenance.class);

  /// Bounds the writes that only advance the membership files, since origins may be metered.
  private static final int INTERVALS_PER_WITNESS_UPDATE = 10;

  /// How long a sync waits for the membership files. Slower origins receive theirs afterwards.
  public static final Duration WITNESS_WAIT = Duration.ofSeconds(2);

  private static final Duration SCRUB_INTERVAL = Duration.ofDays(30);

  /// A busy store trims its change log after this many changes, without waiting for maintenance.
  private static final int TRIM_INTERVAL_CHANGES = 4_000;

  /// Other tasks run between the steps in which a backlog is trimmed.
  private static final int TRIM_STEP_CHANGES = 100_000;

  /// Restarts and origins that cannot append leave small files, which also make a snapshot due: one
  /// for each of these parts of the last snapshot, within the limits.
  private static final int SNAPSHOT_BYTES_PER_FILE = 64 * 1024;

  private static final int MIN_SNAPSHOT_FILES = 1_000;
  private static final int MAX_SNAPSHOT_FILES = 20_000;

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final JournalReplicator replicator;
  private final PoolMembershipStore membershipStore;
  private final RemoteJournalCopier remoteCopier;
  private final LocalWitness localWitness;
  private final JournalInventoryLoader loader;
  private final BiFunction<JournalState, JournalInventory, Future<?>> comparison;
  private final KeyedSerialExecutor tasks = new KeyedSerialExecutor();
  private final KeyedSerialExecutor membershipLoads = new KeyedSerialExecutor();
  private final long snapshotBytes;
  private final Duration witnessInterval;
  private long lastSnapshotBytes;
  private int purgedGeneration;
  private boolean holdsOldFormat;
  private boolean oldFormatSuperseded;

  /// Whether the whole journal has been read and compared since replication started.
  private boolean verified;

  /// Set if no origin had some changes. A rebuild may have skipped them, so a snapshot is needed
  /// even if they return.
  private boolean gapFound;

  /// The background read whose result has not been evaluated yet.
  private @Nullable Future<?> scrub;

  private Instant nextScrub = Instant.MIN;
  private Future<Void> trim = Future.succeededFuture();
  private long trimmedSeq;
  private boolean trimDue;

  /// The sequence number that every membership file has to reach.
  private long witnessSeq;

  /// The same without the periodic updates, which would keep idle disks from spinning down. It
  /// applies outside the journal's storage class. Those files still name the writers, so a catalog
  /// that only they vouch for stays unproven.
  private long restingWitnessSeq;

  private Instant nextWitnessUpdate = Instant.MIN;

  /// The writers in the membership that was last sent to the origins; null while that changes.
  private @Nullable List<String> announcedWriters;

  /// Completes when the origins have stored `announcedWriters`, or have had the time to.
  private Future<Void> announcement = Future.succeededFuture();

  /// A failure on one origin, past which the current run has continued.
  private @Nullable String originError;

  private Set<OriginIncarnation> replicaOrigins = Set.of();

  /// @param snapshotBytes the change volume that triggers a snapshot; the size of the previous
  ///   snapshot applies if it is larger
  /// @param interval the time between regular runs
  /// @param comparison fences the catalog if the whole journal contradicts it
  public JournalMaintenance(
      RuntimeEnvironment env,
      KeyRing keys,
      JournalReplicator replicator,
      LocalWitness localWitness,
      long snapshotBytes,
      Duration interval,
      BiFunction<JournalState, JournalInventory, Future<?>> comparison) {
    witnessInterval = interval.multipliedBy(INTERVALS_PER_WITNESS_UPDATE);
    this.env = env;
    this.keys = keys;
    this.replicator = replicator;
    this.localWitness = localWitness;
    this.snapshotBytes = snapshotBytes;
    membershipStore = new PoolMembershipStore(env, keys);
    this.comparison = comparison;
    loader = new JournalInventoryLoader(env, keys);
    remoteCopier = new RemoteJournalCopier(env, keys, replicator, loader, witnessInterval);
  }

  private record OriginIncarnation(String id, @Nullable String incarnation) {
    static OriginIncarnation of(OriginState origin) {
      return new OriginIncarnation(origin.id(), origin.incarnation());
    }
  }

  /// Continues from what earlier processes have written, so that restarts neither postpone nor
  /// hasten the next snapshot.
  public void resume(JournalState catalog, JournalInventory inventory) {
    var journals = inventory.journalsOf(catalog.clusterId());
    trackReplicas(journals);
    var newest = JournalCoverage.newestSnapshot(journals);
    long snapshotSeq = newest.map(Snapshot::seq).orElse(0L);
    lastSnapshotBytes = newest.map(snapshot -> snapshot.records().endOffset()).orElse(0L);
    var spans = inventory.records(catalog.clusterId());
    long bytes = 0;
    long countedSeq = snapshotSeq;
    for (var span : JournalCoverage.replayPath(snapshotSeq + 1, spans)) {
      bytes += span.bytesAfter(countedSeq);
      countedSeq = span.lastSeq();
    }
    replicator.setWritten(bytes, spans.stream().filter(s -> s.firstSeq() > snapshotSeq).count());
    verified = !inventory.isPartial();
    scrub = null;
    nextScrub = verified ? env.monotonicNow().plus(SCRUB_INTERVAL) : Instant.MIN;
    trimmedSeq = catalog.firstRetainedSeq() - 1;
    int copies = inventory.targetCopies(catalog);
    if (verified && JournalCoverage.needsSnapshot(journals, copies, trimmedSeq)) {
      replicator.markUnderReplicated();
      gapFound |= JournalCoverage.needsSnapshot(journals, 1, trimmedSeq);
    }
  }

  public boolean isVerified() {
    return verified;
  }

  /// Reads the journal without holding up the other tasks. An origin that is away may have taken
  /// copies with it, which makes the first result urgent.
  private Future<?> scrubIfDue(List<OriginState> origins) {
    if (scrub == null && !env.monotonicNow().isBefore(nextScrub)) {
      boolean urgent = !verified && !origins.stream().allMatch(JournalPlacementPolicy::isUsable);
      var read =
          env.awaitNodeStart().compose(_ -> loader.load(urgent ? ReadMode.REPAIR : ReadMode.SCRUB));
      scrub = read;
      // If the evaluation fails, the next run repeats and reports it.
      read.onComplete(_ -> tasks.submit(this::evaluateScrub));
    }
    return evaluateScrub();
  }

  private Future<Void> evaluateScrub() {
    return scrub != null && scrub.isComplete() ? verify() : Future.succeededFuture();
  }

  /// Reads the files that no scrub has reached, and notes whether copies are missing.
  private Future<Void> verify() {
    long upToSeq = replicator.durableSeq();
    var loaded = loader.load(ReadMode.REPAIR);
    var state = loaded.compose(_ -> JournalRequests.catalogState(env));
    return state
        .compose(catalog ->
            verified ? Future.succeededFuture() : comparison.apply(catalog, loaded.result()))
        .compose(_ -> {
          if (!replicator.isOpen()) {
            return PeriodicJob.outcome("The catalog is fenced", FailureReason.CATALOG);
          }
          var inventory = loaded.result();
          inventory.rejections().forEach(text -> LOG.warn("Journal data rejected detail={}", text));
          resume(state.result(), inventory);
          if (inventory.durableSeq(state.result()) < upToSeq) {
            replicator.markUnderReplicated();
          }
          LOG.atLevel(replicator.isUnderReplicated() ? Level.INFO : Level.DEBUG)
              .log("Journal verified needsRepair={}", replicator.isUnderReplicated());
          return Future.succeededFuture();
        });
  }

  /// Deletes from the change log what the journal holds with all its copies, except for a recent
  /// window. The next run of maintenance reports a failure.
  public void trimChangeLog() {
    boolean busy = trim.succeeded() && replicator.durableSeq() - trimmedSeq > TRIM_INTERVAL_CHANGES;
    if (trim.isComplete() && (trimDue || busy)) {
      trimDue = false;
      trim = tasks.submit(this::trimStep);
    }
  }

  private Future<Void> trimStep() {
    // The change at the replicator's position reveals a rollback.
    long upToSeq = Math.min(replicator.durableSeq() - 1, trimmedSeq + TRIM_STEP_CHANGES);
    if (upToSeq <= trimmedSeq || !verified || replicator.isUnderReplicated()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogJournalContract.TRUNCATE_CHANGES, new TruncateChanges(upToSeq, true))
        .onSuccess(_ -> trimmedSeq = upToSeq)
        .mapEmpty();
  }

  /// Tracks every origin with journal files, so that its loss is noticed even if it is no longer
  /// written to.
  private void trackReplicas(List<OriginJournal> journals) {
    remoteCopier.onInventory(journals);
    holdsOldFormat =
        usable(journals).stream()
            .anyMatch(journal -> !filesOf(journal, JournalFileName::isBeforeFormat5).isEmpty());
    replicaOrigins =
        journals.stream()
            .filter(journal -> !journal.files().isEmpty())
            .map(journal ->
                new OriginIncarnation(journal.origin().id(), journal.markerIncarnation()))
            .collect(Collectors.toSet());
  }

  /// Does whatever maintenance is due. Fails at the end if a file could not be written or pruned.
  public Future<Void> run() {
    return tasks.submit(() -> {
      // A slow upload must not delay the other work, so the next run reports its outcome.
      originError = remoteCopier.error();
      remoteCopier.copyIfDue();
      trimDue = true;
      return advanceWitnessSeq()
          .compose(_ -> publishMembership())
          .compose(_ -> listOrigins())
          .compose(origins ->
              scrubIfDue(origins)
                  .compose(_ -> runIfNeeded(origins))
                  .compose(_ -> purgeOldFormatIfDue(origins)))
          .compose(_ -> trim.failed() ? trim : Future.succeededFuture())
          .compose(_ -> PeriodicJob.outcome(originError));
    });
  }

  /// Skips changes that could not be acknowledged, because a rebuild may go on without them.
  private Future<?> advanceWitnessSeq() {
    var now = env.monotonicNow();
    if (replicator.durableSeq() == witnessSeq || now.isBefore(nextWitnessUpdate)) {
      return Future.succeededFuture();
    }
    return replicator
        .syncAcrossNodes()
        .onSuccess(seq -> {
          witnessSeq = seq;
          nextWitnessUpdate = now.plus(witnessInterval);
        })
        .otherwiseEmpty();
  }

  /// Records on every reachable origin that the journal has reached `seq`. Maintenance retries the
  /// origins that fail.
  public Future<Void> updateWitnesses(long seq) {
    restingWitnessSeq = seq;
    witnessSeq = seq;
    return Future.all(publishMembership(), remoteCopier.copyNow()).mapEmpty();
  }

  /// Completes when the usable origins hold the whole journal: with the target number of copies, or
  /// with one in each usable failure domain if there are fewer.
  public Future<Void> repair() {
    return tasks.submit(() ->
        publishMembership()
            .compose(_ -> listOrigins())
            .compose(origins -> maintain(possibleCopies(origins), false)));
  }

  private int possibleCopies(List<OriginState> origins) {
    return Math.clamp(JournalPlacementPolicy.usableDomains(origins), 1, replicator.targetCopies());
  }

  /// Removes the files of earlier key generations, once two snapshots have taken their place.
  public Future<Void> purgeBefore(int generation) {
    return tasks.submit(() ->
        publishMembership()
            .compose(_ -> listOrigins())
            .compose(origins -> {
              if (replicator.generation() < generation) {
                return PeriodicJob.outcome("The journal does not have the new key generation yet");
              }
              return supersede(origins, purgedGeneration < generation);
            })
            .compose(_ -> {
              purgedGeneration = generation;
              return purge(file -> file.generation() < generation, "key is retired");
            })
            .compose(unfinished ->
                unfinished.isEmpty()
                    ? remoteCopier.copyNow()
                    : PeriodicJob.outcome(
                        "Cannot remove the old journal files from " + unfinished)));
  }

  /// Replaces the files from before format 5, which show the digests of encrypted objects. An
  /// origin that is away keeps them until the journal is next read.
  private Future<Void> purgeOldFormatIfDue(List<OriginState> origins) {
    boolean canCopy =
        origins.stream().allMatch(JournalPlacementPolicy::isUsable)
            || JournalPlacementPolicy.usableDomains(origins) >= replicator.targetCopies();
    if (!holdsOldFormat || !verified || !canCopy) {
      return Future.succeededFuture();
    }
    return supersede(origins, !oldFormatSuperseded)
        .onSuccess(_ -> oldFormatSuperseded = true)
        .compose(_ -> remoteCopier.copyNow())
        .compose(_ -> purge(JournalFileName::isBeforeFormat5, "written before format 5"))
        .compose(_ -> remoteCopier.copyNow());
  }

  /// Completes the journal's copies. With two new snapshots, it needs none of its present files.
  private Future<Void> supersede(List<OriginState> origins, boolean snapshotsDue) {
    int copies = possibleCopies(origins);
    return maintain(copies, snapshotsDue).compose(_ -> maintain(copies, snapshotsDue));
  }

  /// Removes superseded files, and returns the origins that may still have some.
  private Future<List<String>> purge(Predicate<JournalFileName> superseded, String reason) {
    return loader
        .load(ReadMode.REPAIR)
        .compose(inventory ->
            SequentialFutures.forEach(
                inventory.journalsOf(replicator.clusterId()),
                journal -> remove(journal, filesOf(journal, superseded), reason)))
        .compose(_ -> loader.load(ReadMode.REPAIR))
        .map(inventory -> {
          trackReplicas(usable(inventory.journalsOf(replicator.clusterId())));
          return inventory.originIds(
              journal -> journal.error() != null || !filesOf(journal, superseded).isEmpty());
        });
  }

  private static List<String> filesOf(OriginJournal journal, Predicate<JournalFileName> filter) {
    return journal.files().stream().filter(filter).map(JournalFileName::fileName).toList();
  }

  /// Does not wait for other tasks, since a snapshot can take long.
  public Future<Void> publishMembership() {
    return membershipLoads.submit(this::startPublication).compose(Publication::written);
  }

  /// Tells the witnesses if the journal is now written to other origins than they know. A change
  /// must not be acknowledged before, or its loss could go unnoticed.
  public Future<Void> announceWriters() {
    return areWritersAnnounced()
        ? announcement
        : membershipLoads
            .submit(() -> areWritersAnnounced() ? Future.succeededFuture() : startPublication())
            .compose(_ -> announcement);
  }

  private boolean areWritersAnnounced() {
    return replicator.writers().equals(announcedWriters);
  }

  /// Writes that continue after the next membership has been loaded.
  private record Publication(Future<Void> written) {}

  private Future<Publication> startPublication() {
    return loadMembership()
        .compose(loaded -> {
          var writers = replicator.writers();
          var membership = loaded.withProgress(replicator.durableSeq(), writers);
          announcedWriters = areWritersAnnounced() ? writers : null;
          return localWitness
              .update(replicator.clusterId(), membership, witnessSeq)
              .map(_ -> {
                var written = publishToOrigins(membership);
                if (announcedWriters == null) {
                  announcedWriters = writers;
                  announcement =
                      written
                          .timeout(WITNESS_WAIT.toMillis(), TimeUnit.MILLISECONDS)
                          .otherwiseEmpty();
                }
                return new Publication(written);
              });
        });
  }

  private Future<Void> publishToOrigins(PoolMembership membership) {
    var journalClass = replicator.preferredClass();
    var writers = replicator.writers();
    long activeSeq = witnessSeq;
    long restingSeq = restingWitnessSeq;
    return JournalRequests.listOrigins(env)
        .compose(origins -> {
          var byRest =
              origins.stream()
                  .collect(
                      Collectors.partitioningBy(origin ->
                          journalClass != null
                              && !origin.storageClass().equals(journalClass)
                              && !writers.contains(origin.id())));
          return Future.all(
                  membershipStore.publish(
                      membership,
                      activeSeq,
                      byRest.getOrDefault(false, List.of()),
                      error -> originError = error),
                  membershipStore.publish(
                      membership,
                      restingSeq,
                      byRest.getOrDefault(true, List.of()),
                      error -> originError = error))
              .mapEmpty();
        });
  }

  /// Syncs first, because a rebuild requires the journal to reach the membership's sequence number.
  private Future<PoolMembership> loadMembership() {
    Future<?> nodesRecorded =
        env.bus().isClustered()
            ? env.bus().request(CatalogNodeContract.RECORD_NODES, new RecordNodes())
            : Future.succeededFuture();
    return nodesRecorded
        .compose(_ -> membershipStore.loadFromCatalog())
        .compose(membership -> replicator.sync().map(membership));
  }

  private Future<List<OriginState>> listOrigins() {
    return JournalRequests.listOrigins(env).onSuccess(replicator::updateTargetCopies);
  }

  private Future<Void> runIfNeeded(List<OriginState> origins) {
    var usable =
        origins.stream()
            .filter(JournalPlacementPolicy::isUsable)
            .map(OriginIncarnation::of)
            .toList();
    var appending =
        replicator.appenders().stream()
            .map(appender -> new OriginIncarnation(appender.originId(), appender.incarnation()))
            .toList();
    var holders = replicaOrigins.stream().map(OriginIncarnation::id).toList();
    if (!usable.containsAll(replicaOrigins)
        || !usable.containsAll(appending)
        || JournalPlacementPolicy.isConcentrated(holders, origins)) {
      replicator.markUnderReplicated();
    }
    long maxFiles =
        Math.clamp(
            lastSnapshotBytes / SNAPSHOT_BYTES_PER_FILE, MIN_SNAPSHOT_FILES, MAX_SNAPSHOT_FILES);
    boolean snapshotDue =
        verified
            && (replicator.writtenBytes() >= Math.max(snapshotBytes, lastSnapshotBytes)
                || replicator.writtenFiles() >= maxFiles);
    // Maintenance cannot help while too few failure domains are writable.
    return (snapshotDue || replicator.isUnderReplicated())
            && JournalPlacementPolicy.usableDomains(origins) >= replicator.targetCopies()
        ? maintain(replicator.targetCopies(), snapshotDue)
        : Future.succeededFuture();
  }

  private Future<Void> maintain(int copies, boolean snapshotDue) {
    if (!verified) {
      return verify().compose(_ -> maintain(copies, snapshotDue));
    }
    replicator.clearUnderReplicated();
    // The inventory may miss later changes, which are written to usable origins anyway.
    long upToSeq = replicator.durableSeq();
    return JournalRequests.catalogState(env)
        .compose(catalog ->
            loadJournals(catalog, ReadMode.REPAIR)
                .compose(journals -> {
                  long floor = catalog.firstRetainedSeq() - 1;
                  boolean snapshotMissing =
                      gapFound || JournalCoverage.needsSnapshot(usable(journals), copies, floor);
                  return recopy(usable(journals), copies, floor, upToSeq)
                      .compose(_ ->
                          snapshotDue || snapshotMissing
                              ? writeSnapshot(catalog, journals, copies)
                              : Future.succeededFuture());
                })
                .compose(_ -> loadJournals(catalog, ReadMode.REPAIR)))
        .compose(journals -> {
          trackReplicas(usable(journals));
          return requireCopies(usable(journals), copies, upToSeq);
        })
        .onComplete(result -> {
          if (result.failed() || copies < replicator.targetCopies()) {
            replicator.markUnderReplicated();
          }
        });
  }

  private Future<Void> recopy(List<OriginJournal> journals, int copies, long floor, long upToSeq) {
    long afterSeq = JournalCoverage.durableSeq(floor, journals, copies);
    var complete =
        journals.stream()
            .filter(journal -> JournalCoverage.durableSeq(afterSeq, List.of(journal), 1) >= upToSeq)
            .map(journal -> journal.origin().id())
            .collect(Collectors.toSet());
    return replicator.recopy(afterSeq, upToSeq, complete);
  }

  private static Future<Void> requireCopies(
      List<OriginJournal> journals, int copies, long upToSeq) {
    long snapshotSeq = JournalCoverage.durableSnapshotSeq(journals, copies);
    long durableSeq = JournalCoverage.durableSeq(snapshotSeq, journals, copies);
    var shortage = "Change %d has fewer than %d copies".formatted(durableSeq + 1, copies);
    return PeriodicJob.outcome(durableSeq < upToSeq ? shortage : null);
  }

  private Future<List<OriginJournal>> loadJournals(JournalState catalog, ReadMode mode) {
    return loader.load(mode).map(inventory -> inventory.journalsOf(catalog.clusterId()));
  }

  private static List<OriginJournal> usable(List<OriginJournal> journals) {
    return journals.stream()
        .filter(journal -> JournalPlacementPolicy.isUsable(journal.origin()))
        .toList();
  }

  /// Retains the previous snapshot and all later changes in case the new one becomes unreadable.
  /// Both snapshots are read back in full before any history is deleted.
  private Future<Void> writeSnapshot(
      JournalState catalog, List<OriginJournal> journals, int copies) {
    long previousSeq = JournalCoverage.durableSnapshotSeq(usable(journals), copies);
    var name = replicator.newFile(true);
    // Prune unfinished snapshots first; they may have failed for lack of space. They are known by
    // their trailers, so that a damaged one stays until it has been replaced.
    return JournalInventoryLoader.loadEnd(env, keys)
        .compose(end -> prune(end.journalsOf(catalog.clusterId()), 0))
        .compose(_ -> listOrigins())
        .compose(origins -> {
          var chosen =
              JournalPlacementPolicy.choose(
                  origins, List.of(), Set.of(), Set.of(), copies, replicator.preferredClass());
          return new SnapshotWriter(env, keys.current(), catalog.clusterId(), name, chosen).run();
        })
        .compose(sizeBytes ->
            loadJournals(catalog, ReadMode.READ_BACK)
                .compose(readBack -> {
                  if (readBack.stream().filter(journal -> journal.hasCompleteSnapshot(name)).count()
                      < copies) {
                    return discardSnapshot(readBack, name);
                  }
                  lastSnapshotBytes = sizeBytes;
                  gapFound = false;
                  replicator.setWritten(0, 0);
                  return truncate(
                      catalog,
                      JournalCoverage.durableSnapshotSeq(
                          usable(readBack), replicator.targetCopies(), previousSeq));
                }));
  }

  /// Fails after removing the snapshot, whose intact trailer would make it appear complete.
  private Future<Void> discardSnapshot(List<OriginJournal> journals, JournalFileName name) {
    return SequentialFutures.forEach(
            journals.stream().filter(journal -> journal.files().contains(name)).toList(),
            journal -> remove(journal, List.of(name.fileName()), "verification failed"))
        .compose(_ ->
            Future.failedFuture(
                KintsugiException.of(
                    FailureCode.CORRUPT, "Cannot read back journal snapshot " + name.fileName())));
  }

  private Future<Void> truncate(JournalState catalog, long retainedSeq) {
    return env.bus()
        .request(CatalogJournalContract.TRUNCATE_CHANGES, new TruncateChanges(retainedSeq))
        .compose(_ -> loadJournals(catalog, ReadMode.REPAIR))
        .compose(journals -> prune(journals, retainedSeq));
  }

  private Future<Void> prune(List<OriginJournal> journals, long retainedSeq) {
    return SequentialFutures.forEach(
        journals,
        journal ->
            remove(
                journal,
                JournalCoverage.obsoleteFiles(journal, retainedSeq, journals),
                "superseded by the snapshot at change " + retainedSeq));
  }

  private Future<?> remove(OriginJournal journal, List<String> names, String reason) {
    var id = journal.origin().id();
    var incarnation = journal.markerIncarnation();
    if (names.isEmpty() || incarnation == null) {
      return Future.succeededFuture();
    }
    return JournalRequests.removeFiles(env, id, incarnation, names, reason)
        .onFailure(cause -> {
          var error = KintsugiException.from(cause).text();
          originError = "Cannot prune the journal on " + id + ": " + error;
          LOG.warn("Failed to prune journal files origin={} error={}", id, error);
        })
        .otherwiseEmpty();
  }
}
