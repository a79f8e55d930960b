package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.metadata.JournalContract.RebuildProgress;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.metadata.journal.recovery.JournalInventory.OriginJournal;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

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

  /// Verifies snapshots by their trailers only.
  public static Future<JournalInventory> load(RuntimeEnvironment env, KeyRing keys) {
    return new JournalInventoryLoader(env, keys, false).load();
  }

  public Future<JournalInventory> load() {
    return JournalRequests.listOrigins(env)
        .compose(origins -> {
          var journals = origins.stream().map(this::loadOrigin).toList();
          return Future.all(journals)
              .map(_ ->
                  new JournalInventory(journals.stream().map(Future::result).toList(), rejections));
        });
  }

  RebuildProgress progress() {
    return new RebuildProgress(scannedBytes, listedBytes);
  }

  private Future<OriginJournal> loadOrigin(OriginState origin) {
    return JournalRequests.listFiles(env, origin.id())
        .compose(files -> scanFiles(origin, files))
        .otherwise(cause -> {
          var reason = KintsugiException.from(cause).text();
          if (origin.marker() != MarkerState.NEW) {
            rejections.add(origin.id() + ": journal cannot be read: " + reason);
          }
          return OriginJournal.empty(origin, reason);
        });
  }

  private Future<OriginJournal> scanFiles(OriginState origin, JournalFiles files) {
    var clusterId = files.clusterId();
    if (clusterId == null) {
      return Future.succeededFuture(OriginJournal.empty(origin, null));
    }
    if (!origin.id().equals(files.markerOriginId())) {
      rejections.add(origin.id() + ": marker belongs to origin " + files.markerOriginId());
    }
    var indexes = new ArrayList<JournalFileIndexer>();
    Future<?> done = Future.succeededFuture();
    for (var file : files.files()) {
      listedBytes += file.sizeBytes();
      done =
          done.compose(_ ->
              new JournalFileScanner(env, keys, origin.id(), clusterId, file)
                  .scan(verifySnapshots)
                  .onSuccess(indexes::add)
                  .onComplete(_ -> scannedBytes += file.sizeBytes())
                  .recover(JournalInventoryLoader::ignoreNotFound));
    }
    return done.map(_ -> toJournal(origin, files, indexes));
  }

  /// The file was pruned after it was listed.
  private static Future<JournalFileIndexer> ignoreNotFound(Throwable cause) {
    return KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
        ? Future.succeededFuture()
        : Future.failedFuture(cause);
  }

  private OriginJournal toJournal(
      OriginState origin, JournalFiles files, List<JournalFileIndexer> indexes) {
    indexes.stream()
        .map(JournalFileIndexer::rejection)
        .filter(Objects::nonNull)
        .forEach(rejections::add);
    return new OriginJournal(
        origin,
        files.clusterId(),
        files.markerIncarnation(),
        indexes.stream().flatMap(index -> index.changes().stream()).toList(),
        indexes.stream().flatMap(index -> Stream.ofNullable(index.snapshot())).toList(),
        indexes.stream().map(JournalFileIndexer::name).toList(),
        PoolMembership.decode(files, keys),
        null);
  }
}
