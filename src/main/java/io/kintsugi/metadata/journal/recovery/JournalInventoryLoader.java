package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.metadata.JournalContract.RebuildProgress;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.metadata.journal.recovery.JournalInventory.OriginJournal;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Builds a [JournalInventory] by reading all origins in parallel; a failing origin does not affect
/// the others. A loader remembers the files that it has verified until they change.
public final class JournalInventoryLoader {
  /// The most change files on an origin that count as the journal's end.
  private static final int END_FILES = 8;

  /// Why the journal is read, which decides how much of it, and how urgently.
  public enum ReadMode {
    /// The ends of the newest change files, and the trailers of snapshots.
    END,
    /// All change files, and the trailers of snapshots.
    CHANGES,
    /// Everything.
    REBUILD,
    /// What has not been verified yet. Of remote snapshots, only the trailers.
    REPAIR,
    /// Like [#REPAIR], with the lowest priority. Local files are read again.
    SCRUB,
    /// Everything again, and decompressed, before history is deleted.
    READ_BACK;

    IoClass ioClass() {
      return switch (this) {
        case END, CHANGES, REBUILD -> IoClass.CLIENT;
        case REPAIR, READ_BACK -> IoClass.REPAIR;
        case SCRUB -> IoClass.SCAN;
      };
    }
  }

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final Map<String, Map<JournalFile, JournalFileIndexer>> verifiedByDisk = new HashMap<>();
  private final KeyedSerialExecutor turns = new KeyedSerialExecutor();
  private long listedBytes;
  private long scannedBytes;

  public JournalInventoryLoader(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  public static Future<JournalInventory> loadEnd(RuntimeEnvironment env, KeyRing keys) {
    return new JournalInventoryLoader(env, keys).load(ReadMode.END);
  }

  public Future<JournalInventory> load(ReadMode mode) {
    return load(mode, _ -> true);
  }

  public Future<JournalInventory> load(ReadMode mode, Predicate<OriginState> filter) {
    var rejections = new ArrayList<String>();
    return JournalRequests.listOrigins(env)
        .compose(origins ->
            Future.all(
                origins.stream().filter(filter).map(o -> loadOrigin(o, mode, rejections)).toList()))
        .map(journals -> new JournalInventory(journals.list(), rejections));
  }

  /// Lets the next load verify every file again.
  public void forget() {
    verifiedByDisk.clear();
  }

  RebuildProgress progress() {
    return new RebuildProgress(scannedBytes, listedBytes);
  }

  private Future<OriginJournal> loadOrigin(
      OriginState origin, ReadMode mode, List<String> rejections) {
    return JournalRequests.listFiles(env, origin.id())
        .compose(files -> scanFiles(origin, files, mode, rejections))
        .otherwise(cause -> {
          var reason = KintsugiException.from(cause).text();
          if (origin.marker() != MarkerState.NEW) {
            rejections.add(origin.id() + ": journal cannot be read: " + reason);
          }
          return OriginJournal.empty(origin, reason);
        });
  }

  private Future<OriginJournal> scanFiles(
      OriginState origin, JournalFiles files, ReadMode mode, List<String> rejections) {
    var clusterId = files.clusterId();
    if (clusterId == null) {
      return Future.succeededFuture(OriginJournal.empty(origin, null));
    }
    var scanner =
        new JournalFileScanner(env, keys, origin.id(), origin.remote(), clusterId, mode, turns);
    var indexes = new ArrayList<JournalFileIndexer>();
    var scanned =
        mode == ReadMode.END ? scanEnd(scanner, files, indexes) : scanAll(scanner, files, indexes);
    return scanned.compose(_ -> {
      var journal = toJournal(origin, files, indexes);
      if (mode == ReadMode.END && journal.partial() && !showsEnd(journal)) {
        return scanFiles(origin, files, ReadMode.CHANGES, rejections);
      }
      if (!origin.id().equals(files.markerOriginId())) {
        rejections.add(origin.id() + ": marker belongs to origin " + files.markerOriginId());
      }
      indexes.stream().flatMap(i -> Stream.ofNullable(i.rejection())).forEach(rejections::add);
      return Future.succeededFuture(journal);
    });
  }

  /// Reads the last changes of the process instances that wrote last. Files of one instance are
  /// ordered by their numbers, but instances only by the times of their files.
  private static Future<Void> scanEnd(
      JournalFileScanner scanner, JournalFiles files, List<JournalFileIndexer> indexes) {
    var instanceTimes = new HashMap<Long, Instant>();
    var byName = new HashMap<JournalFileName, JournalFile>();
    for (var file : files.files()) {
      var name = nameOf(file);
      var time = Objects.requireNonNullElse(file.modified(), Instant.EPOCH);
      instanceTimes.merge(name.instanceId(), time, BinaryOperator.maxBy(Instant::compareTo));
      byName.put(name, file);
    }
    var oldestFirst =
        Comparator.<JournalFileName, Instant>comparing(
                name -> instanceTimes.getOrDefault(name.instanceId(), Instant.EPOCH))
            .thenComparingLong(JournalFileName::number);
    var found = new HashSet<Long>();
    return SequentialFutures.forEach(
        byName.entrySet().stream()
            .sorted(Map.Entry.comparingByKey(oldestFirst.reversed()))
            .toList(),
        entry -> {
          long instance = entry.getKey().instanceId();
          if (entry.getKey().snapshot()) {
            return scanner.scanTrailer(entry.getValue()).map(indexes::add);
          }
          if (byName.size() > END_FILES
              && (found.size() == END_FILES || found.contains(instance))) {
            return Future.succeededFuture();
          }
          return scanner
              .scanEnd(entry.getValue())
              .onSuccess(index -> {
                indexes.add(index);
                if (!index.changes().isEmpty()) {
                  found.add(instance);
                }
              });
        });
  }

  /// File times can mislead. Each instance has its first change witnessed, so an origin that is
  /// being written to must show the change in its membership file.
  private static boolean showsEnd(OriginJournal journal) {
    var witness = journal.membership();
    if (witness == null) {
      return false;
    }
    var writers = witness.writers();
    return (writers != null && !writers.contains(journal.origin().id()))
        || journal.records().stream().anyMatch(span -> span.lastSeq() >= witness.seq());
  }

  private Future<Void> scanAll(
      JournalFileScanner scanner, JournalFiles files, List<JournalFileIndexer> indexes) {
    var mode = scanner.mode();
    var disk = scanner.originId() + "/" + files.markerIncarnation() + "/" + scanner.remote();
    var verified = verifiedByDisk.computeIfAbsent(disk, _ -> new HashMap<>());
    boolean again = mode == ReadMode.READ_BACK || (mode == ReadMode.SCRUB && !scanner.remote());
    verified.keySet().retainAll(again ? Set.of() : Set.copyOf(files.files()));
    boolean trailersOnly =
        mode == ReadMode.CHANGES
            || (scanner.remote() && (mode == ReadMode.REPAIR || mode == ReadMode.SCRUB));
    listedBytes += files.files().stream().mapToLong(JournalFile::sizeBytes).sum();
    return SequentialFutures.forEach(
        files.files(),
        file -> {
          var known = verified.get(file);
          if (known != null && file.modified() != null && mode != ReadMode.READ_BACK) {
            return Future.succeededFuture(indexes.add(known));
          }
          boolean trailer = trailersOnly && nameOf(file).snapshot();
          return (trailer ? scanner.scanTrailer(file) : scanner.scan(file))
              .onSuccess(index -> {
                indexes.add(index);
                verified.put(file, index);
                scannedBytes += file.sizeBytes();
              });
        });
  }

  private static JournalFileName nameOf(JournalFile file) {
    return JournalFileName.parse(file.name()).orElseThrow();
  }

  private OriginJournal toJournal(
      OriginState origin, JournalFiles files, List<JournalFileIndexer> indexes) {
    return new OriginJournal(
        origin,
        files.clusterId(),
        files.markerIncarnation(),
        indexes.stream().flatMap(index -> index.changes().stream()).toList(),
        indexes.stream().flatMap(index -> Stream.ofNullable(index.snapshot())).toList(),
        files.files().stream().map(JournalInventoryLoader::nameOf).toList(),
        PoolMembership.decode(files, keys),
        indexes.size() < files.files().size()
            || indexes.stream()
                .anyMatch(i -> i.isPartial() && !(origin.remote() && i.changes().isEmpty())),
        null);
  }
}
