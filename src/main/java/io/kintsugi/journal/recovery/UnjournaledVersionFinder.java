package io.kintsugi.journal.recovery;

import io.kintsugi.contract.JournalContract.RebuildProgress;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknownWrites;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.ListPartitions;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.journal.recovery.RecoveryFooterReader.VerifiedShard;
import io.kintsugi.journal.recovery.ShardNameLister.StoredShard;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds and adopts complete object versions that have no journal entry because they were written
/// just before the catalog was lost. Their writes may or may not have been acknowledged.
final class UnjournaledVersionFinder {
  private static final Logger LOG = LoggerFactory.getLogger(UnjournaledVersionFinder.class);
  private static final int REQUEST_BATCH_SIZE = 5_000;

  private final RuntimeEnvironment env;
  private final long epoch;
  private final RecoveryFooterReader footerReader;
  private final Map<String, List<StoredShard>> unknownWrites = new TreeMap<>();
  private final Map<String, List<VerifiedShard>> versions = new TreeMap<>();
  private int unfinished;
  private int searchedOrigins;
  private int usableOrigins;

  UnjournaledVersionFinder(RuntimeEnvironment env, long epoch, KeyRing keys) {
    this.epoch = epoch;
    this.env = env;
    footerReader = new RecoveryFooterReader(env, keys);
  }

  Future<Void> adopt(List<String> adopted, List<String> rejected) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list -> {
          var usable =
              list.origins().stream().filter(UnjournaledVersionFinder::hasValidMarker).toList();
          var ids = usable.stream().map(OriginState::id).toList();
          usableOrigins = usable.size();
          return SequentialFutures.forEach(
                  usable, origin -> searchOrigin(origin).onComplete(_ -> searchedOrigins++))
              .compose(_ ->
                  SequentialFutures.forEach(List.copyOf(unknownWrites.values()), this::verifyWrite))
              .compose(_ -> dropRestoredVersions())
              .compose(_ ->
                  SequentialFutures.forEach(
                      versionsByAge(), shards -> validateAndAdopt(shards, ids, adopted, rejected)));
        })
        .onSuccess(_ -> {
          if (unfinished > 0) {
            rejected.add(unfinished + " incomplete writes");
          }
        });
  }

  RebuildProgress progress() {
    return new RebuildProgress(searchedOrigins, usableOrigins);
  }

  private static boolean hasValidMarker(OriginState origin) {
    return origin.owned() && origin.incarnation() != null;
  }

  private Future<?> searchOrigin(OriginState origin) {
    var incarnation = Objects.requireNonNull(origin.incarnation(), "incarnation");
    return env.bus()
        .request(OriginContract.LIST_PARTITIONS.at(origin.id()), new ListPartitions(incarnation))
        .compose(partitions ->
            SequentialFutures.forEach(
                partitions.partitions(),
                partition ->
                    ShardNameLister.list(env, origin.id(), incarnation, partition)
                        .compose(this::collectUnknown)))
        .compose(
            _ -> new UnindexedPackScanner(env, origin.id(), incarnation).run(this::collectUnknown))
        .recover(cause -> {
          LOG.warn(
              "Failed to search for unjournaled versions origin={} error={}",
              origin.id(),
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  private Future<?> collectUnknown(List<StoredShard> copies) {
    var ids = new HashSet<String>();
    copies.forEach(copy -> ids.add(copy.name().writeId().toString()));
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
                      unknownWrites.computeIfAbsent(id, _ -> new ArrayList<>()).add(copy);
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

  private Future<?> verifyWrite(List<StoredShard> copies) {
    var intact = new ArrayList<VerifiedShard>();
    return SequentialFutures.forEach(
            copies,
            copy -> footerReader.read(copy).onSuccess(found -> found.ifPresent(intact::add)))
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

  private Future<?> validateAndAdopt(
      List<VerifiedShard> shards,
      List<String> origins,
      List<String> adopted,
      List<String> rejected) {
    var result = UnjournaledVersionValidator.validate(shards, origins);
    var version = result.version();
    if (version == null) {
      rejected.add(String.valueOf(result.rejection()));
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogJournalContract.IMPORT_VERSION, version.withEpoch(epoch))
        .onSuccess(response -> {
          if (response.reason() == null) {
            adopted.add(result.name());
          } else {
            rejected.add(result.name() + ": " + response.reason());
          }
        });
  }
}
