package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.PackPage;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.SummarizePacks;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.DamageClassifier;
import io.kintsugi.maintenance.scan.task.ScanCheckpoint;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import io.kintsugi.maintenance.scan.task.ScanStateMachine;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Lists the units of a scan: every partition known to the catalog or an origin, and every pack
/// known to the catalog.
final class ScanUnitLister {
  private static final Logger LOG = LoggerFactory.getLogger(ScanUnitLister.class);
  private static final int ROWS_PER_PAGE = 1000;
  private static final int PACKS_PER_REQUEST = 8;

  private final RuntimeEnvironment env;
  private final Set<String> objectStores = ConcurrentHashMap.newKeySet();

  /// Everything that a scan can cover.
  ///
  /// @param incarnations those of the origins with a valid marker, by id
  record StoreUnits(
      List<String> partitions,
      List<PackRef> packs,
      List<OriginState> origins,
      Map<String, String> incarnations) {}

  ScanUnitLister(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns the running state that continues from the checkpoint.
  Future<ScanStateMachine.Scanning> plan(
      ScanSpec spec, ScanCheckpoint checkpoint, List<String> priorityBuckets) {
    return listStore()
        .compose(store ->
            (checkpoint.started() || priorityBuckets.isEmpty()
                    ? Future.succeededFuture(List.<String>of())
                    : findPriorityUnits(spec, store.partitions(), store.packs(), priorityBuckets))
                .map(priorityUnits -> {
                  var units = new TreeSet<>(store.partitions());
                  store.packs().forEach(pack -> units.add(unitId(spec, pack)));
                  return ScanStateMachine.start(
                      checkpoint, List.copyOf(units), priorityUnits, store.incarnations());
                }));
  }

  Future<StoreUnits> listStore() {
    var partitions = new TreeSet<String>();
    var incarnations = new HashMap<String, String>();
    return env.bus()
        .request(CatalogScanContract.LIST_PARTITIONS, new CatalogScanContract.ListPartitions())
        .compose(units -> {
          partitions.addAll(units.partitions());
          return queryOrigins(partitions, incarnations);
        })
        .compose(origins ->
            listPacks()
                .map(packs ->
                    new StoreUnits(List.copyOf(partitions), packs, origins, incarnations)));
  }

  /// A quick scan without an object limit checks all packs of an origin as one unit.
  private String unitId(ScanSpec spec, PackRef pack) {
    boolean inventoryOnly = spec.depth() == VerifyDepth.QUICK && spec.maxObjects() == null;
    return inventoryOnly ? new ScanUnit.PackInventory(pack.originId()).id() : packId(pack);
  }

  /// Keeps the packs of an object store in the order of its listings. May be called on any thread.
  String packId(PackRef pack) {
    var unit = new ScanUnit.Pack(pack.originId(), pack.pack());
    return objectStores.contains(pack.originId()) ? unit.id() : unit.interleavedId();
  }

  private Future<List<PackRef>> listPacks() {
    return PagingLoop.collect(
        after ->
            env.bus()
                .request(CatalogPackContract.LIST_PACKS, new ListPacks(null, after, ROWS_PER_PAGE)),
        PackPage::nextAfter,
        PackPage::packs);
  }

  /// Returns the units that hold data of the buckets. Partitions are examined only if they are
  /// among the candidates. Never completes synchronously.
  Future<List<String>> findPriorityUnits(
      ScanSpec spec, List<String> candidates, List<String> buckets) {
    var partitions =
        candidates.stream().filter(id -> ScanUnit.parse(id) instanceof ScanUnit.Partition).toList();
    return listPacks()
        .compose(packs ->
            buckets.isEmpty()
                ? Future.succeededFuture(List.of())
                : findPriorityUnits(spec, partitions, packs, buckets));
  }

  private Future<List<String>> findPriorityUnits(
      ScanSpec spec, List<String> partitions, List<PackRef> packs, List<String> buckets) {
    return findPriorityPartitions(partitions, Set.copyOf(buckets))
        .compose(priorityUnits ->
            findPriorityPacks(spec, packs, new BucketScope(buckets, true))
                .map(packUnits ->
                    Stream.concat(priorityUnits.stream(), packUnits.stream()).toList()));
  }

  private Future<Set<String>> findPriorityPacks(
      ScanSpec spec, List<PackRef> packs, BucketScope scope) {
    var byOrigin = new TreeMap<String, List<String>>();
    for (var pack : packs) {
      byOrigin.computeIfAbsent(pack.originId(), _ -> new ArrayList<>()).add(pack.pack());
    }
    var priorityUnits = new TreeSet<String>();
    var requests = new ArrayList<SummarizePacks>();
    byOrigin.forEach((originId, names) ->
        SequentialFutures.partition(names, PACKS_PER_REQUEST)
            .forEach(batch -> requests.add(new SummarizePacks(originId, batch, scope))));
    return SequentialFutures.forEach(
            requests,
            request ->
                env.bus()
                    .request(CatalogPackContract.SUMMARIZE_PACKS, request)
                    .onSuccess(response -> {
                      for (var summary : response.packs()) {
                        priorityUnits.add(
                            unitId(spec, new PackRef(request.originId(), summary.pack())));
                      }
                    }))
        .map(_ -> priorityUnits);
  }

  /// Ignores unresponsive origins, because the catalog already lists every partition with live
  /// shards.
  private Future<List<OriginState>> queryOrigins(
      Set<String> partitions, Map<String, String> incarnations) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(response -> {
          var requests = new ArrayList<Future<?>>();
          for (var origin : response.origins()) {
            if (origin.kind() == OriginKind.S3) {
              objectStores.add(origin.id());
            }
            var incarnation = origin.incarnation();
            if (DamageClassifier.hasValidMarker(origin) && incarnation != null) {
              incarnations.put(origin.id(), incarnation);
              requests.add(listPartitions(origin.id(), incarnation, partitions));
            }
          }
          return Future.join(requests).otherwiseEmpty().map(response.origins());
        });
  }

  private Future<?> listPartitions(String originId, String incarnation, Set<String> partitions) {
    return env.bus()
        .request(
            OriginContract.LIST_PARTITIONS.at(originId),
            new OriginContract.ListPartitions(incarnation))
        .onSuccess(response -> partitions.addAll(response.partitions()))
        .onFailure(cause ->
            LOG.atWarn()
                .addKeyValue("code", KintsugiException.from(cause).code())
                .log(
                    "Failed to list partitions origin={} error={}",
                    originId,
                    KintsugiException.from(cause).text()));
  }

  private Future<List<String>> findPriorityPartitions(
      List<String> partitions, Set<String> buckets) {
    var priorityUnits = new ArrayList<String>();
    return SequentialFutures.forEach(
            partitions,
            partition ->
                containsBucket(partition, null, buckets)
                    .map(matches -> matches && priorityUnits.add(partition)))
        .map(_ -> priorityUnits);
  }

  private Future<Boolean> containsBucket(
      String partition, @Nullable String after, Set<String> buckets) {
    return env.bus()
        .request(CatalogScanContract.LIST_SHARDS, new ListShards(partition, after, ROWS_PER_PAGE))
        .compose(page -> {
          boolean matches =
              page.segments().stream().anyMatch(row -> buckets.contains(row.bucket()));
          var next = page.nextAfter();
          return matches || next == null
              ? Future.succeededFuture(matches)
              : containsBucket(partition, next, buckets);
        });
  }
}
