package io.kintsugi.storage.importer.copy;

import static io.kintsugi.core.diagnostics.InvariantCheck.holds;
import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.MakeUndoable;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.DiscardKept;
import io.kintsugi.contract.importer.KeptVersionContract.KeepVersion;
import io.kintsugi.contract.model.object.ImportAttributes;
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

/// Brings the versions of one key up to date with the source. In a dry run it only counts the
/// changes. It sends no request for an unchanged key, and does not follow tags and locks.
///
/// The [RemovalRules] decide what happens to the versions that do not fit. Nothing is added to a
/// key that a client has written here.
public final class KeySynchronizer {
  /// How appending the source's versions has gone so far. It only ever gets worse.
  private enum Appending {
    INTACT,

    /// A version was skipped.
    INCOMPLETE,

    /// A version was skipped in a bucket with Object Lock. Later ones may be locked, and the gap
    /// before them could then never be filled, so the key stays as it is.
    BLOCKED
  }

  private final BucketContext bucket;
  private final CopyContext context;
  private final String key;
  private final KeyComparison comparison;

  /// The internal ids of the versions here, oldest first.
  private final SequencedSet<String> localIds;

  /// The versions to delete or replace, by the source's id.
  private final Map<String, LocalVersion> obsolete = new LinkedHashMap<>();

  private final Set<String> listedIds;

  private final RemovalRules rules;

  /// The copies that are kept until they are in order again, by the source's id.
  private final Map<String, LocalVersion> displaced = new HashMap<>();

  /// False once a copy could not be compared with its original, which may then be gone.
  private boolean originalsAvailable = true;

  private Appending appending = Appending.INTACT;
  private int copyFrom;

  /// @param spared obsolete versions that must be neither deleted nor replaced
  public KeySynchronizer(
      BucketContext bucket,
      String key,
      List<SourceVersion> source,
      List<LocalVersion> local,
      Set<LocalVersion> spared,
      RemovalRules rules) {
    this.rules = rules;
    this.bucket = bucket;
    this.key = key;
    context = bucket.context();
    listedIds = source.stream().map(SourceVersion::id).collect(Collectors.toSet());
    var whole = KeyComparison.of(source, local, context.sourceId());
    var takenIds =
        Stream.concat(spared.stream(), whole.kept().stream())
            .map(LocalVersion::importedId)
            .collect(Collectors.toSet());
    var wanted = source.stream().filter(version -> !takenIds.contains(version.id())).toList();
    comparison = takenIds.isEmpty() ? whole : KeyComparison.of(wanted, local, context.sourceId());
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
            _ -> SequentialFutures.forEach(List.copyOf(obsolete.values()), this::removeIfGone));
  }

  private Future<?> addMissing() {
    if (comparison.isComplete()) {
      return Future.succeededFuture();
    }
    if (!comparison.foreign().isEmpty()) {
      var movedMark = context.sourceId() + ImportAttributes.MOVED_SUFFIX;
      bucket.report(
          ImportIssueCode.CONFLICT,
          key,
          null,
          comparison.foreign().stream().allMatch(version -> movedMark.equals(version.source()))
              ? "Versions of the key were moved here, so only a move can add to it. Cancel this import, and start a move with merge."
              : "The key was written here, so the source's other versions are not imported.");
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
    return context.writes()
        ? new VersionTransfer(bucket, version).requireIntact()
        : inspect(version);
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
    if (later.isEmpty()
        || (originalsAvailable
            && later.stream().map(rules::onMisplaced).noneMatch(Removal.CONFLICT::equals))) {
      return SequentialFutures.forEach(later, this::displace);
    }
    bucket.report(
        ImportIssueCode.CONFLICT,
        key,
        comparison.source().get(copyFrom).id(),
        "It belongs before versions that are locked or were changed, and cannot be inserted.");
    copyFrom = comparison.appendFrom();
    return Future.succeededFuture();
  }

  private Future<?> displace(LocalVersion copy) {
    var removal = rules.onMisplaced(copy);
    if (removal.keeps()) {
      displaced.put(requireNonNull(copy.importedId()), copy);
    }
    return remove(copy, removal);
  }

  private Future<?> discardDisplaced(SourceVersion version) {
    var old = displaced.remove(version.id());
    return old == null
        ? Future.succeededFuture()
        : context.request(
            KeptVersionContract.DISCARD_KEPT, new DiscardKept(bucket.name(), old.versionId(), 0));
  }

  private Future<?> append(SourceVersion version) {
    if (appending == Appending.BLOCKED) {
      return Future.succeededFuture();
    }
    return bucket
        .attempt(key, version.id(), () -> replaceOrAppend(version))
        .onSuccess(issue -> {
          if (issue.isEmpty()) {
            bucket.listener().onCopied(version);
          } else if (issue.get() != ImportIssueCode.CUSTOMER_KEY) {
            assert holds(appending != Appending.BLOCKED, "nothing is appended to a blocked key");
            boolean blocks = bucket.locks() && issue.get() != ImportIssueCode.CHANGED;
            appending = blocks ? Appending.BLOCKED : Appending.INCOMPLETE;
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
    var removal = decideOnObsolete(old);
    if (version.id().equals(SourceVersion.NULL_ID) && !bucket.locks() && !removal.keeps()) {
      return prepare(old, removal)
          .compose(_ -> copy(version).onSuccess(_ -> forget(old)).mapEmpty());
    }
    return requireIntact(version)
        .compose(_ -> remove(old, removal).mapEmpty())
        .compose(_ -> copy(version).mapEmpty());
  }

  private Future<?> copy(SourceVersion version) {
    if (!context.writes()) {
      return inspect(version);
    }
    return new VersionTransfer(bucket, version)
        .copy(localIds.isEmpty() ? null : localIds.getLast())
        .onSuccess(localIds::add);
  }

  /// Without asking the source, a version is removed only once those that remain are all here.
  private Future<?> removeIfGone(LocalVersion version) {
    var id = requireNonNull(version.importedId());
    boolean waits =
        rules.trustsListing() ? appending != Appending.INTACT : appending == Appending.BLOCKED;
    if (waits || listedIds.contains(id)) {
      return Future.succeededFuture();
    }
    return bucket.attempt(
        key,
        id,
        () ->
            requireGone(id)
                .compose(_ -> remove(version, decideOnObsolete(version)).mapEmpty())
                .onSuccess(_ -> bucket.listener().onRemoved(version)));
  }

  private Future<?> requireGone(String id) {
    if (rules.trustsListing()) {
      return Future.succeededFuture();
    }
    return bucket
        .source()
        .isDeleted(key, id)
        .compose(deleted ->
            deleted
                ? Future.succeededFuture()
                : Future.failedFuture(
                    ImportFailures.issue(
                        ImportIssueCode.CHANGED, "The source did not list it, but still has it.")));
  }

  private Removal decideOnObsolete(LocalVersion version) {
    var removal = rules.onObsolete(version);
    if (removal == Removal.CONFLICT) {
      throw conflict("It is gone from the source, but its tags or lock were changed here.");
    }
    return removal;
  }

  private Future<?> remove(LocalVersion version, Removal removal) {
    assert holds(removal != Removal.CONFLICT, "a version in conflict stays");
    assert holds(localIds.contains(version.versionId()), "a version is removed once");
    if (!context.writes()) {
      return Future.succeededFuture();
    }

    Future<?> removed =
        removal.keeps()
            ? context.request(
                KeptVersionContract.KEEP_VERSION,
                new KeepVersion(
                    bucket.name(), key, version.versionId(), removal == Removal.KEEP_LOCKED))
            : prepare(version, removal).compose(_ -> delete(version));
    return removed.onSuccess(_ -> forget(version));
  }

  /// Must precede the deletion or the commit that removes the version.
  private Future<?> prepare(LocalVersion version, Removal removal) {
    return removal == Removal.RETAIN && context.writes()
        ? context.request(
            CatalogRetainedContract.MAKE_UNDOABLE,
            new MakeUndoable(bucket.name(), key, version.versionId()))
        : Future.succeededFuture();
  }

  /// Bypasses a governance retention, as whoever deleted the original must have.
  private Future<DeleteResult> delete(LocalVersion version) {
    var entry = new DeleteKey(key, version.versionId(), WritePrecondition.NONE, true);
    return context
        .request(context.deleteMethod(), new DeleteObjects(bucket.name(), List.of(entry)))
        .map(result -> {
          if (result.keys().getFirst().failedCode() != null) {
            throw conflict("It is gone from the source, but Object Lock protects it here.");
          }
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
