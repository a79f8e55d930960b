package io.kintsugi.journal.recovery;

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
import io.kintsugi.format.JournalFileName;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.recovery.JournalInventory.Bearer;
import io.kintsugi.journal.recovery.JournalInventory.Piece;
import io.kintsugi.journal.recovery.JournalInventory.Snapshot;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/// Builds a [JournalInventory] by reading all origins in parallel; a failing origin does not affect
/// the others. Change files are always verified fully, snapshots optionally by their trailer only.
public final class JournalInventoryLoader {
  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final boolean deep;
  private final List<String> refused = new ArrayList<>();

  public JournalInventoryLoader(RuntimeEnvironment env, KeyRing keys, boolean deep) {
    this.env = env;
    this.keys = keys;
    this.deep = deep;
  }

  public Future<JournalInventory> run() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(origins -> {
          var looks = origins.origins().stream().map(this::look).toList();
          return Future.all(looks)
              .map(_ -> new JournalInventory(looks.stream().map(Future::result).toList(), refused));
        });
  }

  private Future<Bearer> look(OriginState origin) {
    return env.bus()
        .request(OriginJournalContract.LIST_JOURNAL.at(origin.id()), new ListJournal())
        .compose(files -> read(origin, files))
        .otherwise(cause -> {
          var why = KintsugiException.from(cause).text();
          if (!origin.marker().equals("new")) {
            refused.add(origin.id() + ": journal cannot be read: " + why);
          }
          return Bearer.silent(origin, why);
        });
  }

  private Future<Bearer> read(OriginState origin, JournalFiles files) {
    var cluster = files.clusterId();
    if (cluster == null) {
      return Future.succeededFuture(
          new Bearer(origin, null, null, List.of(), List.of(), List.of(), null));
    }
    if (!origin.id().equals(files.markerOriginId())) {
      refused.add(origin.id() + ": marker belongs to origin " + files.markerOriginId());
    }
    var looks = new ArrayList<JournalFileScanner>();
    Future<?> done = Future.succeededFuture();
    for (var file : files.files()) {
      done =
          done.compose(_ ->
              look(origin, cluster, file)
                  .onSuccess(looks::add)
                  .recover(JournalInventoryLoader::passOver));
    }
    return done.map(_ -> bearer(origin, files, looks));
  }

  /// The file was pruned after it was listed.
  private static Future<JournalFileScanner> passOver(Throwable cause) {
    return KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
        ? Future.succeededFuture()
        : Future.failedFuture(cause);
  }

  private Future<JournalFileScanner> look(OriginState origin, String cluster, JournalFile file) {
    var name = JournalFileName.parse(file.name()).orElseThrow();
    var look = new JournalFileScanner(env, keys, origin.id(), cluster, file, name);
    return deep || !name.snapshot() ? look.run() : look.atItsEnd();
  }

  private Bearer bearer(OriginState origin, JournalFiles files, List<JournalFileScanner> looks) {
    var pieces = new ArrayList<Piece>();
    var snapshots = new ArrayList<Snapshot>();
    for (var look : looks) {
      pieces.addAll(look.changes());
      var snapshot = look.snapshot();
      if (snapshot != null) {
        snapshots.add(snapshot);
      }
    }
    looks.stream().map(JournalFileScanner::refused).filter(Objects::nonNull).forEach(refused::add);
    return new Bearer(
        origin,
        files.clusterId(),
        files.markerIncarnation(),
        pieces,
        snapshots,
        looks.stream().map(JournalFileScanner::name).toList(),
        null);
  }
}
