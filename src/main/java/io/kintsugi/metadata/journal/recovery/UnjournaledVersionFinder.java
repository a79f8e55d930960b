package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknownWrites;
import io.kintsugi.contract.metadata.JournalContract.RebuildProgress;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.recovery.RecoveryFooterReader.VerifiedShard;
import io.kintsugi.metadata.journal.recovery.ShardNameLister.StoredShard;
import io.kintsugi.metadata.journal.recovery.UnjournaledVersionValidator.ValidationResult;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds and adopts complete object versions that have no journal entry because they were written
/// just before the catalog was lost. Their writes may or may not have been acknowledged.
final class UnjournaledVersionFinder {
  private static final Logger LOG = LoggerFactory.getLogger(UnjournaledVersionFinder.class);
  private static final int REQUEST_BATCH_SIZE = 5_000;

  private final LeaseTerm env;
  private final RecoveryFooterReader footerReader;
  private final Predicate<String> isCandidate;
  private final Map<String, Set<StoredShard>> unknownWrites = new TreeMap<>();
  private final Map<String, List<VerifiedShard>> versions = new TreeMap<>();
  private final Set<String> ownedIds = new LinkedHashSet<>();

  /// The first error of each origin that should have answered.
  private final Map<String, String> failures = new TreeMap<>();

  private int unfinished;
  private int searchedOrigins;
  private int totalOrigins;

  /// What a search has found.
  ///
  /// @param results the writes that the catalog does not know, oldest first
  /// @param blockingOrigins the origins that failed, if a write may be missing because of them
  record Findings(List<ValidationResult> results, Set<String> blockingOrigins) {}

  /// @param isCandidate selects the write ids to examine
  UnjournaledVersionFinder(LeaseTerm env, KeyRing keys, Predicate<String> isCandidate) {
    this.env = env;
    this.isCandidate = isCandidate;
    footerReader = new RecoveryFooterReader(env, keys);
  }

  /// Searches the origins, and then adopts what it has found.
  ///
  /// @param readableIds the origins whose journals have just been read, which must be searched too
  /// @param onRisk called before anything is adopted if a write may be missing because some of
  ///   these origins failed; may throw
  Future<Void> adopt(
      Set<String> readableIds,
      Consumer<String> onRisk,
      List<String> adopted,
      List<String> rejected) {
    return search(readableIds)
        .compose(findings -> {
          if (!findings.blockingOrigins().isEmpty()) {
            onRisk.accept("the latest writes may be on origins that failed: " + failures);
          }
          return SequentialFutures.forEach(
              findings.results(), result -> adopt(result, adopted, rejected));
        })
        .onSuccess(_ -> {
          failures.forEach((id, reason) -> rejected.add(id + " was not searched: " + reason));
          if (unfinished > 0) {
            rejected.add(unfinished + " incomplete writes");
          }
        });
  }

  /// @param readableIds the origins that count as failed if they cannot be searched
  Future<Findings> search(Set<String> readableIds) {
    return JournalRequests.listOrigins(env)
        .compose(origins -> {
          var ids = origins.stream().map(OriginState::id).toList();
          totalOrigins = ids.size();
          return SequentialFutures.forEach(
              ids,
              id -> searchOrigin(id, readableIds.contains(id)).onComplete(_ -> searchedOrigins++));
        })
        .compose(
            _ -> SequentialFutures.forEach(List.copyOf(unknownWrites.values()), this::verifyWrite))
        .compose(_ -> dropRestoredVersions())
        .map(_ -> {
          var results =
              versionsByAge().stream()
                  .map(
                      shards -> UnjournaledVersionValidator.validate(shards, List.copyOf(ownedIds)))
                  .toList();
          boolean incomplete =
              unfinished > 0 || results.stream().anyMatch(result -> result.version() == null);
          // Several origins could hold all shards of a write.
          boolean mayLackWrites = failures.size() > (incomplete ? 0 : 1);
          return new Findings(results, mayLackWrites ? Set.copyOf(failures.keySet()) : Set.of());
        });
  }

  RebuildProgress progress() {
    return new RebuildProgress(searchedOrigins, totalOrigins);
  }

  /// Asks the origin itself for its state. The listed state of another node's origin is as old as
  /// that node's last heartbeat, which may be from before the catalog knew the origin's marker.
  private Future<?> searchOrigin(String id, boolean readable) {
    return RetryPolicy.run(
            env,
            readable ? RetryPolicy.DELAYS : List.of(),
            () ->
                JournalRequests.checkOrigin(env, id)
                    .compose(origin -> searchShards(id, requireIncarnation(origin))))
        .otherwise(cause -> {
          if (readable || ownedIds.contains(id)) {
            recordFailure(id, cause);
          }
          return null;
        });
  }

  private static String requireIncarnation(OriginState origin) {
    var incarnation = origin.incarnation();
    if (!origin.owned() || incarnation == null) {
      throw KintsugiException.unavailable("its marker cannot be verified");
    }
    return incarnation;
  }

  private Future<Void> searchShards(String id, String incarnation) {
    ownedIds.add(id);
    return new ShardNameLister(env, id, incarnation).run(this::collectUnknown);
  }

  private void recordFailure(String originId, Throwable cause) {
    var reason = KintsugiException.from(cause).text();
    if (failures.putIfAbsent(originId, reason) == null) {
      LOG.warn("Failed to search for unjournaled versions origin={} error={}", originId, reason);
    }
  }

  private Future<?> collectUnknown(List<StoredShard> copies) {
    var ids = new HashSet<String>();
    copies.forEach(copy -> ids.add(copy.name().writeId().toString()));
    ids.removeIf(isCandidate.negate());
    return SequentialFutures.forEach(
        SequentialFutures.partition(List.copyOf(ids), REQUEST_BATCH_SIZE),
        page ->
            env.bus()
                .request(CatalogJournalContract.FIND_UNKNOWN_WRITES, new FindUnknownWrites(page))
                .onSuccess(response -> {
                  var unknownIds = new HashSet<>(response.writeIds());
                  for (var copy : copies) {
                    var id = copy.name().writeId().toString();
                    if (unknownIds.contains(id)) {
                      unknownWrites.computeIfAbsent(id, _ -> new LinkedHashSet<>()).add(copy);
                    }
                  }
                }));
  }

  /// Forgets the writes of versions that the journal has restored, such as those of a restripe that
  /// was in progress. If that fails, they are merely reported for no reason.
  private Future<?> dropRestoredVersions() {
    var ids = versions.values().stream().map(UnjournaledVersionFinder::ownerId).distinct().toList();
    var restored = new HashSet<>(ids);
    return SequentialFutures.forEach(
            SequentialFutures.partition(ids, REQUEST_BATCH_SIZE),
            page ->
                env.bus()
                    .request(
                        CatalogJournalContract.FIND_UNKNOWN_VERSIONS, new FindUnknownWrites(page))
                    .onSuccess(unknown -> unknown.writeIds().forEach(restored::remove)))
        .onSuccess(_ -> versions.values().removeIf(shards -> restored.contains(ownerId(shards))))
        .otherwiseEmpty();
  }

  private static String ownerId(List<VerifiedShard> shards) {
    var draft = draft(shards);
    var upload = draft.upload();
    return upload == null ? versionId(draft) : upload.id();
  }

  private static String versionId(PartialManifest draft) {
    return Objects.requireNonNullElse(draft.version(), draft.writeId().toString());
  }

  /// Oldest first, so that the newest version of a key wins.
  private List<List<VerifiedShard>> versionsByAge() {
    return versions.values().stream()
        .sorted(
            Comparator.<List<VerifiedShard>, Instant>comparing(shards -> draft(shards).created())
                .thenComparing(shards -> draft(shards).writeId().toString()))
        .toList();
  }

  private static PartialManifest draft(List<VerifiedShard> shards) {
    return shards.getFirst().manifest().draft();
  }

  private Future<?> verifyWrite(Set<StoredShard> copies) {
    var intact = new ArrayList<VerifiedShard>();
    return SequentialFutures.forEach(
            List.copyOf(copies),
            copy -> readFooter(copy).onSuccess(found -> found.ifPresent(intact::add)))
        .onSuccess(_ -> {
          if (intact.isEmpty()) {
            unfinished++;
          }
          for (var shard : intact) {
            var versionId = versionId(shard.manifest().draft());
            versions.computeIfAbsent(versionId, _ -> new ArrayList<>()).add(shard);
          }
        });
  }

  private Future<Optional<VerifiedShard>> readFooter(StoredShard copy) {
    var delays = failures.containsKey(copy.originId()) ? List.<Duration>of() : RetryPolicy.DELAYS;
    return RetryPolicy.run(env, delays, () -> footerReader.read(copy))
        .otherwise(cause -> {
          if (RetryPolicy.isRetryable(KintsugiException.from(cause))) {
            recordFailure(copy.originId(), cause);
          }
          return Optional.empty();
        });
  }

  private Future<?> adopt(ValidationResult result, List<String> adopted, List<String> rejected) {
    var version = result.version();
    if (version == null) {
      rejected.add(String.valueOf(result.rejection()));
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogJournalContract.IMPORT_VERSION, version.withEpoch(env.epoch()))
        .onSuccess(response -> {
          if (response.reason() == null) {
            adopted.add(result.name());
          } else {
            rejected.add(result.name() + ": " + response.reason());
          }
        });
  }
}
