package io.kintsugi.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknown;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListLeaves;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.journal.SequentialFutures;
import io.kintsugi.journal.recovery.RecoveryFooterReader.Sound;
import io.kintsugi.journal.recovery.ShardNameLister.Copy;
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
  private static final int ASK_MAX = 5_000;

  private final RuntimeEnvironment env;
  private final RecoveryFooterReader footers;
  private final Map<String, List<Copy>> unknown = new TreeMap<>();
  private final Map<String, List<Sound>> versions = new TreeMap<>();
  private int unfinished;

  UnjournaledVersionFinder(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    footers = new RecoveryFooterReader(env, keys);
  }

  Future<Void> adopt(List<String> adopted, List<String> refused) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list -> {
          var ours = list.origins().stream().filter(UnjournaledVersionFinder::isOurs).toList();
          var ids = ours.stream().map(OriginState::id).toList();
          return SequentialFutures.each(ours, this::walk)
              .compose(_ -> SequentialFutures.each(List.copyOf(unknown.values()), this::read))
              .compose(_ ->
                  SequentialFutures.each(inTheirOrder(), of -> judge(of, ids, adopted, refused)));
        })
        .onSuccess(_ -> {
          if (unfinished > 0) {
            refused.add(unfinished + " incomplete writes");
          }
        });
  }

  private static boolean isOurs(OriginState origin) {
    return origin.marker().equals("ours") && origin.incarnation() != null;
  }

  private Future<?> walk(OriginState origin) {
    var incarnation = Objects.requireNonNull(origin.incarnation(), "incarnation");
    return env.bus()
        .request(OriginContract.LIST_LEAVES.at(origin.id()), new ListLeaves(incarnation))
        .compose(leaves ->
            SequentialFutures.each(
                leaves.leaves(),
                leaf ->
                    ShardNameLister.of(env, origin.id(), incarnation, leaf).compose(this::sift)))
        .compose(_ -> new UnindexedPackScanner(env, origin.id(), incarnation).run(this::sift))
        .recover(cause -> {
          LOG.warn("Failed to search for unjournaled versions origin={} error={}", origin.id(), KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  private Future<?> sift(List<Copy> copies) {
    var ids = new HashSet<String>();
    copies.forEach(copy -> ids.add(copy.name().writeId().toString()));
    return SequentialFutures.each(
        SequentialFutures.pages(List.copyOf(ids), ASK_MAX),
        page ->
            env.bus()
                .request(CatalogJournalContract.FIND_UNKNOWN, new FindUnknown(page))
                .onSuccess(response -> {
                  var strays = new HashSet<>(response.writeIds());
                  for (var copy : copies) {
                    var id = copy.name().writeId().toString();
                    if (strays.contains(id)) {
                      unknown.computeIfAbsent(id, _ -> new ArrayList<>()).add(copy);
                    }
                  }
                }));
  }

  /// Oldest first, so that the newest version of a key wins.
  private List<List<Sound>> inTheirOrder() {
    return versions.values().stream()
        .sorted(
            Comparator.<List<Sound>, Instant>comparing(of -> draft(of).created())
                .thenComparing(of -> draft(of).writeId().toString()))
        .toList();
  }

  private static PartialManifest draft(List<Sound> shards) {
    return shards.getFirst().manifest().draft();
  }

  private Future<?> read(List<Copy> copies) {
    var sound = new ArrayList<Sound>();
    return SequentialFutures.each(
            copies, copy -> footers.read(copy).onSuccess(found -> found.ifPresent(sound::add)))
        .onSuccess(_ -> {
          if (sound.isEmpty()) {
            unfinished++;
          }
          for (var shard : sound) {
            var draft = shard.manifest().draft();
            var owner = draft.version() == null ? draft.writeId().toString() : draft.version();
            versions.computeIfAbsent(owner, _ -> new ArrayList<>()).add(shard);
          }
        });
  }

  private Future<?> judge(
      List<Sound> shards, List<String> origins, List<String> adopted, List<String> refused) {
    var judged = UnjournaledVersionValidator.judge(shards, origins);
    var version = judged.version();
    if (version == null) {
      refused.add(String.valueOf(judged.refusal()));
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogJournalContract.ADOPT_VERSION, version)
        .onSuccess(response -> {
          if (response.reason() == null) {
            adopted.add(judged.name());
          } else {
            refused.add(judged.name() + ": " + response.reason());
          }
        });
  }
}
