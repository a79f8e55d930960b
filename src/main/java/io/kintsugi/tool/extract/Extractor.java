package io.kintsugi.tool.extract;

import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.Gmac;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Lists and copies the objects on the directories of local origins, without a node or a database.
/// The design is described in `docs/design/extract.md`.
public final class Extractor implements AutoCloseable {
  private static final long INDEX_BUDGET_BYTES = 4 << 20;

  private final OriginSet origins;
  private final ExtractSelection selection;
  private final ExtractListener listener;
  private final SpillingMap map;
  private final StoreIndex index;
  private final VersionDecoder decoder;
  private final ExtractTally tally = new ExtractTally();
  private List<String> journalProblems = List.of();

  /// Checks that the directories belong to one store and the key to them. An instance performs one
  /// listing or extraction.
  ///
  /// @param clusterKey null to verify only checksums
  /// @param customerKeys the SSE-C keys to try
  /// @param scratchDirectory holds the index of a large store
  public Extractor(
      List<Path> directories,
      @Nullable ClusterKey clusterKey,
      List<CustomerKey> customerKeys,
      ExtractSelection selection,
      Path scratchDirectory,
      ExtractListener listener) {
    origins = OriginSet.open(directories, clusterKey, listener);
    this.selection = selection;
    this.listener = listener;
    map = new SpillingMap(scratchDirectory, origins.origins(), INDEX_BUDGET_BYTES);
    index = new StoreIndex(map);
    decoder = new VersionDecoder(origins, index, customerKeys);
  }

  public static Path manifestPath(Path directory) {
    return directory.resolve(TargetDirectory.WORK_DIRECTORY).resolve(VersionCopier.MANIFEST);
  }

  public static Path reportPath(Path directory) {
    return directory.resolve(TargetDirectory.WORK_DIRECTORY).resolve(VersionCopier.REPORT);
  }

  /// Lists by bucket and key, and the newest version first. It does not verify the data.
  public ExtractSummary list(Consumer<ManifestEntry> action) {
    load(incomplete -> {
      tally.add(incomplete);
      listener.onNotRestored(incomplete);
    });
    forEachSelected(object -> {
      tally.add(object.version(), false);
      action.accept(object.toEntry(null));
    });
    return tally.toSummary(journalProblems);
  }

  public ExtractSummary copyTo(Path directory) {
    if (origins.keys() != null) {
      // Ready by the time that the journal has been read.
      Thread.ofPlatform().daemon().start(Gmac::warmUp);
    }
    try (var target = TargetDirectory.open(directory, origins.origins())) {
      var progress = new CopyProgress(listener);
      boolean hasKey = origins.keys() != null;
      try (var copier =
          new VersionCopier(target, index, decoder, hasKey, tally, progress, listener)) {
        load(copier::recordFailure);
        forEachSelected(progress::expect);
        forEachSelected(copier::copy);
        copier.finish(selection);
      } catch (IOException e) {
        throw target.writeFailed(e);
      }
    }
    return tally.toSummary(journalProblems);
  }

  @Override
  public void close() {
    map.close();
  }

  private void load(Consumer<ExtractListener.NotRestored> incomplete) {
    journalProblems = new JournalLoader(origins, index, listener).load(selection.bucket());
    new FooterImporter(origins, map, index, decoder, listener).run(selection, incomplete);
    boolean anyIncomplete = tally.toSummary(journalProblems).notRestored() > 0;
    var bucket = selection.bucket();
    if (bucket != null && selectedBuckets().isEmpty() && !anyIncomplete) {
      throw new ExtractException(
          ExtractException.Code.NO_SUCH_BUCKET,
          "Cannot extract: the disks hold no bucket \""
              + bucket
              + "\". Their buckets are "
              + index.buckets.keySet()
              + (index.deletedBuckets.isEmpty() ? "." : ". Use --at TIME for a deleted one."));
    }
    var at = selection.at();
    for (var state : selectedBuckets()) {
      if (at != null
          && state.createdMillis <= at.toEpochMilli()
          && (state.retainedSince == null || state.retainedSince.isAfter(at))) {
        listener.onWarning(
            "Soft delete does not cover %s in bucket %s, so what was deleted since may be missing."
                .formatted(at, state.lastName()));
      }
    }
  }

  private List<StoreIndex.BucketState> selectedBuckets() {
    if (selection.at() == null && !selection.allVersions()) {
      return index.buckets.keySet().stream()
          .filter(selection::includesBucket)
          .map(index::bucket)
          .toList();
    }
    return index
        .allBuckets()
        .filter(bucket ->
            selection.at() == null
                ? selection.includesBucket(bucket.lastName())
                : bucket.names.values().stream().anyMatch(selection::includesBucket))
        .toList();
  }

  private void forEachSelected(Consumer<SelectedVersion> action) {
    for (var bucket : selectedBuckets()) {
      var label = bucket.label();
      bucket.keys(selection.prefix()).forEach(key -> forEachSelected(bucket, label, key, action));
    }
  }

  /// At any one time a name belongs to one bucket, so a past state keeps the names that it had.
  private void forEachSelected(
      StoreIndex.BucketState bucket, String label, String key, Consumer<SelectedVersion> action) {
    var versions =
        bucket.history(key).versions().filter(v -> bucket.exists(v, selection)).iterator();
    // A bucket that was restored under another name keeps its history.
    boolean wholeHistory = selection.includesBucket(bucket.lastName());
    boolean foundCurrent = false;
    while ((selection.allVersions() || !foundCurrent) && versions.hasNext()) {
      var version = versions.next();
      var name = bucket.nameOf(version);
      var deleted = index.retainedDeletion(version.id());
      boolean current = !foundCurrent && (deleted == null || selection.at() != null);
      foundCurrent |= current;
      if ((wholeHistory || selection.includesBucket(name))
          && (selection.allVersions() || !version.marker())) {
        boolean isAlsoDirectory = current && bucket.hasDataUnder(key + "/", selection);
        action.accept(
            new SelectedVersion(
                selection.at() == null ? label : name,
                name,
                key,
                version,
                deleted,
                current,
                isAlsoDirectory,
                index.storageClassOf(version)));
      }
    }
  }
}
