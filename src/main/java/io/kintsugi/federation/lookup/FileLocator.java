package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.FoundEntry;
import io.kintsugi.contract.TreeContract.Silent;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.maintenance.BackgroundFileHasher;
import io.kintsugi.federation.registry.FileOriginStateCache;
import io.kintsugi.federation.registry.TreePathMapper;
import io.kintsugi.federation.write.WriteIntentClient;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Looks up a key on all sources of a tree in parallel, then applies pending write intents and the
/// conflict policy to the replicas found.
public final class FileLocator {
  private static final long TIMEOUT_MILLIS = 5_000;

  private static final String ORIGINS = "origins";

  /// The replicas of a key as stored on the origins.
  ///
  /// @param unreachable the failure reason of each origin that did not respond, by origin id
  /// @param intent the latest write or delete if it has not reached every origin, otherwise null
  public record Copies(List<FileReplica> seen, Map<String, String> silent, @Nullable Deed deed) {
    public WriteIntentOverlay covering() {
      return WriteIntentOverlay.of(deed, seen, silent.keySet());
    }
  }

  /// The version that a key or conflict alias resolves to.
  public record Found(
      String key, FileContentVersion version, Entry entry, Map<String, String> silent) {
    FoundEntry told() {
      return new FoundEntry(entry, silent.isEmpty(), FileLocator.told(silent));
    }
  }

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final FileMetadataLoader records;
  private final BackgroundFileHasher hasher;
  private final WriteIntentClient deeds;

  public FileLocator(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      FileMetadataLoader records,
      BackgroundFileHasher hasher,
      WriteIntentClient deeds) {
    this.env = env;
    this.origins = origins;
    this.records = records;
    this.hasher = hasher;
    this.deeds = deeds;
  }

  public static List<Silent> told(Map<String, String> silent) {
    return silent.entrySet().stream().map(one -> new Silent(one.getKey(), one.getValue())).toList();
  }

  /// Fails with NOT_FOUND if the key is known to be absent from every origin, and with UNAVAILABLE
  /// if an unreachable origin might have it.
  public Future<Found> find(Tree tree, String key) {
    return versions(tree, key)
        .compose(shown -> {
          if (!shown.versions().isEmpty()) {
            var version = shown.versions().getFirst();
            return Future.succeededFuture(
                new Found(key, version, version.entry(key, null), shown.silent()));
          }
          return tree.conflicts().equals(FileContentVersion.KEEP_BOTH)
              ? alias(tree, key, ConflictAliases.stems(key), shown.silent())
              : Future.failedFuture(absent(tree, key, shown.silent()));
        });
  }

  public record Shown(List<FileContentVersion> versions, Map<String, String> silent) {}

  Future<Shown> versions(Tree tree, String key) {
    if (!TreePathMapper.isPossible(key)) {
      return Future.succeededFuture(new Shown(List.of(), Map.of()));
    }
    return copies(tree, key)
        .map(copies -> {
          var covering = copies.covering();
          if (covering.inDoubt()) {
            throw unknown(tree, "Cannot determine whether the last write of " + key + " completed", copies.silent());
          }
          hasher.want(covering.shown());
          return shown(tree, copies, covering);
        });
  }

  public static Shown shown(Tree tree, Copies copies, WriteIntentOverlay covering) {
    var silent = new LinkedHashMap<>(copies.silent());
    if (covering.shown().isEmpty()) {
      silent.keySet().removeAll(covering.excused());
    }
    return new Shown(FileContentVersion.of(covering.shown(), tree.conflicts()), silent);
  }

  /// Resolves a conflict alias by trying each key it could have been derived from.
  private Future<Found> alias(
      Tree tree, String alias, List<String> stems, Map<String, String> silent) {
    if (stems.isEmpty()) {
      return Future.failedFuture(absent(tree, alias, silent));
    }
    var key = stems.getFirst();
    return versions(tree, key)
        .compose(shown -> {
          var all = new TreeMap<>(silent);
          all.putAll(shown.silent());
          for (int i = 1; i < shown.versions().size(); i++) {
            var version = shown.versions().get(i);
            if (alias.startsWith(
                ConflictAliases.of(key, version.lead().source().originId(), _ -> false))) {
              return Future.succeededFuture(
                  new Found(alias, version, version.entry(alias, key), all));
            }
          }
          return alias(tree, alias, stems.subList(1, stems.size()), all);
        });
  }

  Future<Map<String, Deed>> deeds(Tree tree, List<String> keys) {
    return deeds.of(tree, keys);
  }

  /// Returns all replicas, including stale ones that a write intent hides.
  public Future<Copies> copies(Tree tree, String key) {
    // Read the intent first, so that any later change is observed on the origins.
    return deeds.of(tree, key).compose(deed -> copies(tree, key, deed));
  }

  private Future<Copies> copies(Tree tree, String key, @Nullable Deed deed) {
    var silent = new LinkedHashMap<String, String>();
    var asked = new ArrayList<Future<SourceListEntry>>();
    for (var source : tree.sources()) {
      var why = origins.silence(source.originId());
      asked.add(why == null ? ask(source, key) : Future.failedFuture(unavailable(why)));
    }
    return Future.join(asked)
        .transform(_ -> {
          var items = new ArrayList<SourceListEntry>();
          for (int i = 0; i < asked.size(); i++) {
            var response = asked.get(i);
            if (response.succeeded()) {
              items.add(response.result());
            } else {
              note(silent, tree.sources().get(i), KintsugiException.from(response.cause()));
            }
          }
          return records
              .of(tree, List.of(items))
              .map(found ->
                  new Copies(found.isEmpty() ? List.of() : found.getFirst(), silent, deed));
        });
  }

  private static KintsugiException unavailable(String why) {
    return KintsugiException.of(FailureCode.UNAVAILABLE, why);
  }

  private Future<SourceListEntry> ask(Source source, String key) {
    return env.bus()
        .request(
            OriginFileReadContract.FIND_FILE.at(source.originId()),
            new FindFile(TreePathMapper.of(source, key), source.path()),
            TIMEOUT_MILLIS)
        .map(found -> new SourceListEntry(source, key, found.stamp()));
  }

  private static void note(Map<String, String> silent, Source source, KintsugiException failure) {
    boolean knows = failure.is(FailureCode.NOT_FOUND) && "file".equals(failure.detail("what"));
    if (!knows) {
      silent.putIfAbsent(source.originId(), failure.text());
    }
  }

  private static KintsugiException absent(Tree tree, String key, Map<String, String> silent) {
    return silent.isEmpty()
        ? KintsugiException.of(
            FailureCode.NOT_FOUND, "Key " + key + " not found in bucket " + tree.name(), "what", "key")
        : unknown(tree, "Cannot determine whether " + key + " exists in bucket " + tree.name(), silent);
  }

  /// Extracts the origins from an [#originsUnavailable] failure. Empty for other failures.
  static List<Silent> silent(Tree tree, KintsugiException failure) {
    if (!failure.is(FailureCode.UNAVAILABLE) || !ORIGINS.equals(failure.detail("what"))) {
      return List.of();
    }
    return tree.sources().stream()
        .map(Source::originId)
        .distinct()
        .filter(failure.details()::containsKey)
        .map(id -> new Silent(id, failure.details().getOrDefault(id, "")))
        .toList();
  }

  /// Builds an UNAVAILABLE failure with one detail per unreachable origin.
  public static KintsugiException unknown(Tree tree, String what, Map<String, String> silent) {
    var reasons = new ArrayList<String>();
    silent.forEach((origin, reason) -> reasons.add(origin + ": " + reason));
    var details = new LinkedHashMap<>(silent);
    details.put("what", ORIGINS);
    details.put("bucket", tree.name());
    return new KintsugiException(
        FailureCode.UNAVAILABLE, what + "; " + String.join("; ", reasons), details);
  }
}
