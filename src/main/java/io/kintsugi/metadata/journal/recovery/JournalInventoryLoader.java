package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.metadata.JournalContract.RebuildProgress;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.contract.origin.OriginJournalContract.ListJournal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.metadata.journal.recovery.JournalInventory.OriginJournal;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordLocation;
import io.kintsugi.metadata.journal.recovery.JournalInventory.Snapshot;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/// Builds a [JournalInventory] by reading all origins in parallel; a failing origin does not affect
/// the others. Change files are always verified fully, snapshots optionally by their trailer only.
public final class JournalInventoryLoader {
  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final boolean verifySnapshots;
  private final List<String> rejections = new ArrayList<>();
  private long listedBytes;
  private long scannedBytes;

  public JournalInventoryLoader(RuntimeEnvironment env, KeyRing keys, boolean verifySnapshots) {
    this.env = env;
    this.keys = keys;
    this.verifySnapshots = verifySnapshots;
  }

  public Future<JournalInventory> load() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(origins -> {
          var journals = origins.origins().stream().map(this::loadOrigin).toList();
          return Future.all(journals)
              .map(_ ->
                  new JournalInventory(journals.stream().map(Future::result).toList(), rejections));
        });
  }

  RebuildProgress progress() {
    return new RebuildProgress(scannedBytes, listedBytes);
  }

  private Future<OriginJournal> loadOrigin(OriginState origin) {
    return env.bus()
        .request(OriginJournalContract.LIST_JOURNAL.at(origin.id()), new ListJournal())
        .compose(files -> scanFiles(origin, files))
        .otherwise(cause -> {
          var reason = KintsugiException.from(cause).text();
          if (origin.marker() != MarkerState.NEW) {
            rejections.add(origin.id() + ": journal cannot be read: " + reason);
          }
          return OriginJournal.unreachable(origin, reason);
        });
  }

  private Future<OriginJournal> scanFiles(OriginState origin, JournalFiles files) {
    var clusterId = files.clusterId();
    if (clusterId == null) {
      return Future.succeededFuture(
          new OriginJournal(origin, null, null, List.of(), List.of(), List.of(), null, null));
    }
    if (!origin.id().equals(files.markerOriginId())) {
      rejections.add(origin.id() + ": marker belongs to origin " + files.markerOriginId());
    }
    var scanners = new ArrayList<JournalFileScanner>();
    Future<?> done = Future.succeededFuture();
    for (var file : files.files()) {
      listedBytes += file.sizeBytes();
      done =
          done.compose(_ ->
              scanFile(origin, clusterId, file)
                  .onSuccess(scanners::add)
                  .onComplete(_ -> scannedBytes += file.sizeBytes())
                  .recover(JournalInventoryLoader::ignoreNotFound));
    }
    return done.map(_ -> toJournal(origin, files, scanners));
  }

  /// The file was pruned after it was listed.
  private static Future<JournalFileScanner> ignoreNotFound(Throwable cause) {
    return KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
        ? Future.succeededFuture()
        : Future.failedFuture(cause);
  }

  private Future<JournalFileScanner> scanFile(
      OriginState origin, String clusterId, JournalFile file) {
    var name = JournalFileName.parse(file.name()).orElseThrow();
    var scanner = new JournalFileScanner(env, keys, origin.id(), clusterId, file, name);
    return verifySnapshots || !name.snapshot() ? scanner.scan() : scanner.readTrailerOnly();
  }

  private OriginJournal toJournal(
      OriginState origin, JournalFiles files, List<JournalFileScanner> scanners) {
    var records = new ArrayList<RecordLocation>();
    var snapshots = new ArrayList<Snapshot>();
    for (var scanner : scanners) {
      records.addAll(scanner.changes());
      var snapshot = scanner.snapshot();
      if (snapshot != null) {
        snapshots.add(snapshot);
      }
    }
    scanners.stream()
        .map(JournalFileScanner::rejection)
        .filter(Objects::nonNull)
        .forEach(rejections::add);
    return new OriginJournal(
        origin,
        files.clusterId(),
        files.markerIncarnation(),
        records,
        snapshots,
        scanners.stream().map(JournalFileScanner::name).toList(),
        PoolMembership.decode(files, keys),
        null);
  }
}
