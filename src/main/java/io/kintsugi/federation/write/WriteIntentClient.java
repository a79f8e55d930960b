package io.kintsugi.federation.write;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeWriteContract;
import io.kintsugi.contract.TreeWriteContract.EntryChanged;
import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.catalog.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.FindDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.OpenDeed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Place;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.SettleDeed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.UndoDeed;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.registry.TreePathMapper;
import io.kintsugi.federation.registry.TreeRegistry;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads and updates write intents in the catalog. An intent records a write or delete until it has
/// been applied to every origin of the tree.
public final class WriteIntentClient {
  private static final Logger LOG = LoggerFactory.getLogger(WriteIntentClient.class);

  private final RuntimeEnvironment env;
  private final TreeRegistry forest;

  public WriteIntentClient(RuntimeEnvironment env, TreeRegistry forest) {
    this.env = env;
    this.forest = forest;
  }

  /// Returns the pending intents by key. A catalog outage fails the lookup if the tree may have
  /// intents, because deleted files would otherwise reappear.
  public Future<Map<String, Deed>> of(Tree tree, List<String> keys) {
    if (keys.isEmpty()) {
      return Future.succeededFuture(Map.of());
    }
    return env.bus()
        .request(CatalogWriteIntentContract.FIND_DEEDS, new FindDeeds(tree.name(), keys))
        .map(found -> {
          Map<String, Deed> deeds = new HashMap<>();
          found.deeds().forEach(deed -> deeds.put(deed.key(), deed));
          return deeds;
        })
        .recover(cause -> {
          if (forest.mayHaveDeeds(tree)) {
            return Future.failedFuture(cause);
          }
          LOG.debug("Failed to load write intents: error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture(Map.of());
        });
  }

  public Future<@Nullable Deed> of(Tree tree, String key) {
    return of(tree, List.of(key)).map(deeds -> deeds.get(key));
  }

  /// Returns the locations for a new intent, using catalog records for unreachable origins.
  Future<List<Place>> places(
      Tree tree, String key, FileLocator.Copies copies, Set<Source> targets) {
    var silent =
        tree.sources().stream()
            .filter(source -> copies.silent().containsKey(source.originId()))
            .map(source -> new FileName(source.originId(), TreePathMapper.of(source, key)))
            .toList();
    var remembered =
        silent.isEmpty()
            ? Future.succeededFuture(new FileRecords(List.of()))
            : env.bus()
                .request(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(silent))
                .otherwise(new FileRecords(List.of()));
    return remembered.map(
        known -> TreeWritePreconditions.places(tree, key, copies, targets, known.records()));
  }

  Future<Deed> written(Tree tree, String key, String sha256, long sizeBytes, List<Place> places) {
    return open(tree, key, Deed.WRITTEN, sha256, sizeBytes, true, places);
  }

  /// Records a tombstone. From then on the key counts as deleted, whatever the origins contain.
  Future<Deed> deleted(Tree tree, String key, List<Place> places) {
    return open(tree, key, Deed.DELETED, null, 0, false, places);
  }

  private Future<Deed> open(
      Tree tree,
      String key,
      String kind,
      @Nullable String sha256,
      long sizeBytes,
      boolean open,
      List<Place> places) {
    var hex = HexFormat.of();
    var id = hex.toHexDigits(env.random().nextLong()) + hex.toHexDigits(env.random().nextLong());
    return env.bus()
        .request(
            CatalogWriteIntentContract.OPEN_DEED,
            new OpenDeed(
                id,
                tree.name(),
                key,
                kind,
                sha256,
                sizeBytes,
                open,
                places,
                env.node(),
                env.processId()));
  }

  /// Stores the locations that remain to be updated, or completes the intent if there are none.
  Future<EmptyResponse> reached(
      Deed deed, List<Place> left, List<SaveFileRecord> written, long restMillis) {
    var call =
        left.isEmpty()
            ? CatalogWriteIntentContract.SETTLE_DEED
            : CatalogWriteIntentContract.KEEP_DEED;
    return env.bus()
        .request(
            call, new SettleDeed(deed.id(), deed.tree(), deed.key(), left, written, restMillis));
  }

  Future<EmptyResponse> undo(Deed deed) {
    return env.bus()
        .request(
            CatalogWriteIntentContract.UNDO_DEED, new UndoDeed(deed.id(), deed.tree(), deed.key()));
  }

  void tell(String tree, String key, String change) {
    env.bus().publish(TreeWriteContract.ENTRY_CHANGED, new EntryChanged(tree, key, change));
  }
}
