package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.ListCorruptFiles;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptReplica;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptionFound;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaHealState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tracks corrupt replicas and their heal state in memory. Corruption is also stored in the catalog
/// so that it survives a restart; findings made during a catalog outage are saved afterwards.
public final class CorruptReplicaRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(CorruptReplicaRegistry.class);
  private static final int PAGE_SIZE = 1_000;

  /// Further corrupt replicas remain only in the catalog until capacity is available.
  private static final int MAX_TRACKED = 20_000;

  private record UnsavedFinding(SaveFileRecord request, FileRecord record) {}

  private final RuntimeEnvironment env;
  private final Map<FileName, CorruptReplica> replicas = new HashMap<>();

  /// Findings that could not be saved to the catalog yet.
  private final Map<FileName, UnsavedFinding> unsaved = new HashMap<>();

  private Consumer<CorruptReplica> listener = _ -> {};
  private boolean loaded;

  public CorruptReplicaRegistry(RuntimeEnvironment env) {
    this.env = env;
  }

  public void start(long tickMillis) {
    new PeriodicJob(env, TaskKind.TREE_CORRUPTION_SYNC, () -> loaded ? saveUnsaved() : load())
        .every(Duration.ofMillis(tickMillis))
        .start();
  }

  void onCorruptionFound(Consumer<CorruptReplica> handler) {
    listener = handler;
  }

  private Future<Void> saveUnsaved() {
    return SequentialFutures.forEach(
        List.copyOf(unsaved.values()),
        finding ->
            env.bus()
                .request(CatalogTreeContract.SAVE_FILE_RECORD, finding.request())
                .onSuccess(this::onVerified));
  }

  /// Loads the corrupt replicas in the catalog, including those found by other nodes.
  Future<Void> load() {
    if (replicas.size() >= MAX_TRACKED) {
      replicas.values().removeIf(corrupt -> corrupt.state() == ReplicaHealState.GONE);
    }
    return load(null, null).onSuccess(_ -> loaded = true);
  }

  private Future<Void> load(@Nullable String originId, @Nullable String path) {
    return env.bus()
        .request(
            CatalogTreeVerificationContract.LIST_CORRUPT_FILES,
            new ListCorruptFiles(originId, path, PAGE_SIZE))
        .compose(found -> {
          found.records().forEach(this::trackIfNew);
          if (found.records().size() < PAGE_SIZE || replicas.size() >= MAX_TRACKED) {
            return Future.succeededFuture();
          }
          var last = found.records().getLast();
          return load(last.originId(), last.path());
        });
  }

  private static FileName fileName(FileRecord record) {
    return new FileName(record.originId(), record.path());
  }

  /// Records a verification result that was saved to the catalog.
  void onVerified(FileRecord record) {
    unsaved.remove(fileName(record));
    if (record.corruptSha256() == null) {
      replicas.remove(fileName(record));
    } else {
      reportIfNew(record);
    }
  }

  /// Records a hash that could not be saved, and reports corruption if it differs from the expected
  /// hash.
  void onSaveFailed(FileReplica replica, SaveFileRecord request) {
    var record = request.applyTo(replica.record(), Instant.EPOCH);
    if (reportIfNew(record) && unsaved.size() < MAX_TRACKED) {
      var withoutChecksums =
          new SaveFileRecord(
              request.originId(), request.path(), request.fingerprint(), request.sha256());
      unsaved.put(fileName(record), new UnsavedFinding(withoutChecksums, record));
    }
  }

  /// Returns true if the corruption was not tracked before.
  private boolean reportIfNew(FileRecord record) {
    var corruptSha256 = record.corruptSha256();
    // A file that reappears is reported again.
    replicas.computeIfPresent(
        fileName(record), (_, known) -> known.state() == ReplicaHealState.GONE ? null : known);
    if (corruptSha256 == null || !trackIfNew(record)) {
      return false;
    }
    LOG.warn(
        "Corrupt replica found (content changed, size and modification time did not): origin={}"
            + " path={} mismatch={}",
        record.originId(),
        record.path(),
        record.mismatch());
    env.bus()
        .publish(
            TreeMaintenanceContract.CORRUPTION_FOUND,
            new CorruptionFound(
                record.originId(),
                record.path(),
                record.sha256(),
                corruptSha256,
                env.clock().instant()));
    return true;
  }

  /// Returns true if the corruption was not tracked before.
  private boolean trackIfNew(FileRecord record) {
    var corruptSha256 = record.corruptSha256();
    var known = replicas.get(fileName(record));
    if (corruptSha256 == null
        || (known == null && replicas.size() >= MAX_TRACKED)
        || (known != null
            && known.corruptSha256().equals(corruptSha256)
            && known.fingerprint().equals(record.fingerprint()))) {
      return false;
    }
    var corrupt =
        new CorruptReplica(
            record.originId(),
            record.path(),
            record.fingerprint(),
            record.sha256(),
            corruptSha256,
            ReplicaHealState.FOUND,
            null);
    replicas.put(fileName(record), corrupt);
    listener.accept(corrupt);
    return true;
  }

  /// Returns the record of a mismatch that the catalog has not stored yet, or null.
  public @Nullable FileRecord findUnsaved(FileName name) {
    var finding = unsaved.get(name);
    return finding == null ? null : finding.record();
  }

  /// Does nothing if the replica is no longer tracked.
  void setState(CorruptReplica corrupt, ReplicaHealState state, @Nullable String reason) {
    replicas.computeIfPresent(
        fileName(corrupt),
        (_, current) ->
            new CorruptReplica(
                current.originId(),
                current.path(),
                current.fingerprint(),
                current.sha256(),
                current.corruptSha256(),
                state,
                reason));
  }

  private static FileName fileName(CorruptReplica corrupt) {
    return new FileName(corrupt.originId(), corrupt.path());
  }

  void markGone(CorruptReplica corrupt) {
    setState(corrupt, ReplicaHealState.GONE, null);
  }

  /// Returns the corrupt replicas that still exist, sorted by origin and path.
  public List<CorruptReplica> listPresent() {
    var sorted = new TreeMap<String, CorruptReplica>();
    replicas.values().stream()
        .filter(replica -> replica.state() != ReplicaHealState.GONE)
        .forEach(replica -> sorted.put(replica.originId() + "\0" + replica.path(), replica));
    return List.copyOf(sorted.values());
  }

  List<CorruptReplica> listIncludingGone() {
    return List.copyOf(replicas.values());
  }
}
