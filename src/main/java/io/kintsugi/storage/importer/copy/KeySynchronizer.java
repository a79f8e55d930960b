package io.kintsugi.storage.importer.copy;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.DiscardKept;
import io.kintsugi.contract.importer.KeptVersionContract.KeepVersion;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Brings the versions of one key up to date with the source. In a dry run it only counts the
/// changes. It sends no request for an unchanged key, and leaves tags and locks to [KeyVerifier].
///
/// It changes only versions that were imported from this source and that no client has changed
/// since, and adds nothing to a key that a client has written. For a replica, see `ReplicatedKey`.
public final class KeySynchronizer {
  private final BucketContext bucket;
  private final PassContext pass;
  private final String key;
  private final KeyComparison comparison;

  /// The internal ids of the versions here, oldest first.
  private final SequencedSet<String> localIds;

  /// The versions to delete or replace, by the source's id.
  private final Map<String, LocalVersion> obsolete = new LinkedHashMap<>();

  private final Set<String> listedIds;

  /// Null for an import.
  private final @Nullable AbsenceRule mode;

  /// The copies that a replica keeps until they are in order again, by the source's id.
  private final Map<String, LocalVersion> displaced = new HashMap<>();

  /// False once a copy could not be compared with its original, which may then be gone.
  private boolean originalsAvailable = true;

  private boolean blocked;
  private boolean appendFailed;
  private int copyFrom;

  /// @param spared obsolete versions that must be neither deleted nor replaced
  public KeySynchronizer(
      BucketContext bucket,
      String key,
      List<SourceVersion> source,
      List<LocalVersion> local,
      Set<LocalVersion> spared,
      @Nullable AbsenceRule mode) {
    this.mode = mode;
    this.bucket = bucket;
    this.key = key;
    pass = bucket.pass();
    listedIds = source.stream().map(SourceVersion::id).collect(Collectors.toSet());
    var whole = KeyComparison.of(source, local, pass.sourceId());
    var takenIds =
        Stream.concat(spared.stream(), whole.kept().stream())
            .map(LocalVersion::importedId)
            .collect(Collectors.toSet());
    var wanted = source.stream().filter(version -> !takenIds.contains(version.id())).toList();
    comparison = takenIds.isEmpty() ? whole : KeyComparison.of(wanted, local, pass.sourceId());
    localIds = new LinkedHashSet<>(local.stream().map(LocalVersion::versionId).toList());
    whole.obsolete().stream()
        .filter(version -> !spared.contains(version))
        .forEach(version -> obsolete.put(requireNonNull(version.importedId()), version));
  }

  /// Deletes last, so that a key is not absent while it is being replaced.
  public Future<?> run() {
    if (comparison.kept().stream().anyMatch(version -> listedIds.contains(version.importedId()))) {
      var message = "The copy was kept. Write the key again at the source, or delete it here.";
      bucket.report(ImportIssueCode.CONFLICT, key, null, message);
    }
    return addMissing()
        .compose(
            _ -> SequentialFutures.forEach(List.copyOf(obsolete.values()), this::deleteIfGone));
  }

  private Future<?> addMissing() {
    if (comparison.isComplete()) {
      return Future.succeededFuture();
    }
    if (!comparison.foreign().isEmpty()) {
      bucket.report(
          ImportIssueCode.CONFLICT,
          key,
          null,
          "The key was written here, so the source's other versions are not imported.");
      return Future.succeededFuture();
    }
    var source = comparison.source();
    copyFrom = Math.min(comparison.firstMisplaced(), comparison.appendFrom());
    return SequentialFutures.forEach(IntStream.range(0, copyFrom).boxed().toList(), this::checkGap)
        .compose(_ ->
            SequentialFutures.forEach(source.subList(copyFrom, source.size()), this::checkOriginal))
        .compose(_ -> removeLaterCopies().mapEmpty())
        .compose(
            _ -> SequentialFutures.forEach(source.subList(copyFrom, source.size()), this::append));
  }

  /// Versions can only be appended. To fill a gap, the later ones are copied again, but only once
  /// the missing one has proved to be readable.
  private Future<?> checkGap(int index) {
    var version = comparison.source().get(index);
    if (index >= copyFrom || comparison.copyOf(version) != null) {
      return Future.succeededFuture();
    }
    return bucket
        .attempt(key, version.id(), () -> requireIntact(version))
        .onSuccess(issue -> copyFrom = issue.isEmpty() ? index : copyFrom);
  }

  private Future<?> requireIntact(SourceVersion version) {
    requireCopyable(version);
    return pass.writes() ? new VersionTransfer(bucket, version).requireIntact() : inspect(version);
  }

  private static void requireCopyable(SourceVersion version) {
    if (version.customerKey()) {
      throw ImportFailures.issue(
          ImportIssueCode.CUSTOMER_KEY, "It is encrypted with SSE-C, and cannot be replicated.");
    }
  }

  private Future<?> inspect(SourceVersion version) {
    return version.isMarker()
        ? Future.succeededFuture()
        : new VersionTransfer(bucket, version).describe();
  }

  private Future<?> checkOriginal(SourceVersion version) {
    return comparison.copyOf(version) == null
        ? Future.succeededFuture()
        : bucket
            .attempt(key, version.id(), () -> requireIntact(version))
            .onSuccess(issue -> originalsAvailable &= issue.isEmpty());
  }

  private Future<?> removeLaterCopies() {
    var later =
        comparison.source().stream()
            .skip(copyFrom)
            .map(comparison::copyOf)
            .filter(Objects::nonNull)
            .toList();
    if (later.isEmpty() || (originalsAvailable && later.stream().allMatch(this::isMovable))) {
      return SequentialFutures.forEach(later, mode == null ? this::delete : this::displace);
    }
    bucket.report(
        ImportIssueCode.CONFLICT,
        key,
        comparison.source().get(copyFrom).id(),
        "It belongs before versions that are locked or were changed, and cannot be inserted.");
    copyFrom = comparison.appendFrom();
    return Future.succeededFuture();
  }

  private boolean isMovable(LocalVersion copy) {
    return copy.importedId() != null
        && !copy.isChangedByClient()
        && (!copy.locked() || mode == AbsenceRule.KEEP_LOCKED);
  }

  /// The primary may be lost before the version has been copied again.
  private Future<?> displace(LocalVersion copy) {
    return keep(copy).onSuccess(_ -> displaced.put(requireNonNull(copy.importedId()), copy));
  }

  private Future<?> discardDisplaced(SourceVersion version) {
    var old = displaced.remove(version.id());
    return old == null
        ? Future.succeededFuture()
        : pass.request(
            KeptVersionContract.DISCARD_KEPT, new DiscardKept(bucket.name(), old.versionId(), 0));
  }

  private Future<?> append(SourceVersion version) {
    if (blocked) {
      return Future.succeededFuture();
    }
    return bucket
        .attempt(key, version.id(), () -> replaceOrAppend(version))
        .onSuccess(issue -> {
          if (issue.isEmpty()) {
            pass.tally().countCopied(bucket.name(), version);
          } else if (issue.get() != ImportIssueCode.CUSTOMER_KEY) {
            appendFailed = true;
            // Later versions may be locked, and the gap before them could then never be filled.
            blocked = bucket.locks() && issue.get() != ImportIssueCode.CHANGED;
          }
        })
        .compose(issue ->
            issue.isEmpty() ? discardDisplaced(version).mapEmpty() : Future.succeededFuture());
  }

  /// The commit itself replaces a null version, except under Object Lock.
  private Future<?> replaceOrAppend(SourceVersion version) {
    requireCopyable(version);
    var old = obsolete.get(version.id());
    if (old == null) {
      return copy(version);
    }
    requireUnchanged(old);
    if (version.id().equals(SourceVersion.NULL_ID) && !bucket.locks() && !mustKeep(old)) {
      return copy(version).onSuccess(_ -> forget(old));
    }
    return requireIntact(version)
        .compose(_ -> delete(old).mapEmpty())
        .compose(_ -> copy(version).mapEmpty());
  }

  private Future<?> copy(SourceVersion version) {
    if (!pass.writes()) {
      return inspect(version);
    }
    return new VersionTransfer(bucket, version)
        .copy(localIds.isEmpty() ? null : localIds.getLast())
        .onSuccess(localIds::add);
  }

  /// A listing may be incomplete, so the source must confirm each deletion. A primary's history is
  /// complete, but its replica waits until it has the versions that remain.
  private Future<?> deleteIfGone(LocalVersion version) {
    var id = requireNonNull(version.importedId());
    if (blocked || listedIds.contains(id) || (mode != null && appendFailed)) {
      return Future.succeededFuture();
    }
    if (mode != null) {
      return bucket.attempt(key, id, () -> delete(version));
    }
    return bucket.attempt(
        key,
        id,
        () ->
            bucket
                .source()
                .isDeleted(key, id)
                .compose(deleted -> {
                  if (!deleted) {
                    throw ImportFailures.issue(
                        ImportIssueCode.CHANGED, "The source did not list it, but still has it.");
                  }
                  requireUnchanged(version);
                  return delete(version)
                      .onSuccess(_ -> {
                        pass.tally().countDeleted();
                        bucket.guard().onDeleted(version);
                      })
                      .mapEmpty();
                }));
  }

  private static void requireUnchanged(LocalVersion version) {
    if (version.isChangedByClient()) {
      throw conflict("It is gone from the source, but its tags or lock were changed here.");
    }
  }

  /// No other site has a copy of a version with SSE-C.
  private boolean mustKeep(LocalVersion version) {
    return mode == AbsenceRule.KEEP
        || mode == AbsenceRule.KEEP_LOCKED
        || (mode != null && requireNonNull(version.visible()).customerKey());
  }

  private Future<?> keep(LocalVersion version) {
    var request =
        new KeepVersion(bucket.name(), key, version.versionId(), mode == AbsenceRule.KEEP_LOCKED);
    return pass.request(KeptVersionContract.KEEP_VERSION, request).onSuccess(_ -> forget(version));
  }

  /// Bypasses a governance retention, as whoever deleted the original must have.
  private Future<?> delete(LocalVersion version) {
    if (!pass.writes()) {
      return Future.succeededFuture();
    }
    // The primary may have lifted a legal hold and deleted the version between two visits.
    if (mustKeep(version) || (mode != null && version.locked())) {
      return keep(version);
    }
    var entry = new DeleteKey(key, version.versionId(), WritePrecondition.NONE, true);
    var method =
        mode == null ? CatalogContract.DELETE_OBJECTS : SiteBucketContract.DELETE_REPLICA_OBJECTS;
    return pass.request(method, new DeleteObjects(bucket.name(), List.of(entry)))
        .map(result -> {
          if (result.keys().getFirst().failedCode() != null) {
            throw conflict("It is gone from the source, but Object Lock protects it here.");
          }
          forget(version);
          return result;
        });
  }

  private void forget(LocalVersion version) {
    localIds.remove(version.versionId());
    obsolete.remove(version.importedId());
  }

  private static KintsugiException conflict(String message) {
    return ImportFailures.issue(ImportIssueCode.CONFLICT, message);
  }
}
