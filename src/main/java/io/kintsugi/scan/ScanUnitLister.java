package io.kintsugi.scan;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.Scope;
import io.kintsugi.contract.catalog.CatalogPackContract.SumPacks;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ListExtents;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ListLeaves;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.scan.task.DamageClassifier;
import io.kintsugi.scan.task.ScanCheckpoint;
import io.kintsugi.scan.task.ScanSpec;
import io.kintsugi.scan.task.ScanStateMachine;
import io.kintsugi.scan.task.ScanUnit;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Lists the units of a scan: every partition known to the catalog or an origin, and every pack
/// known to the catalog.
final class ScanUnitLister {
  private static final Logger LOG = LoggerFactory.getLogger(ScanUnitLister.class);
  private static final int ROWS_PER_PAGE = 1000;
  private static final int PACKS_PER_SUM = 64;

  private final RuntimeEnvironment env;

  ScanUnitLister(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns the running state that continues from the checkpoint.
  Future<ScanStateMachine.Walking> plan(
      ScanSpec plan, ScanCheckpoint from, List<String> priorityBuckets) {
    var leaves = new TreeSet<String>();
    var packs = new ArrayList<PackRef>();
    var incarnations = new HashMap<String, String>();
    return env.bus()
        .request(CatalogScanContract.LIST_EXTENTS, new ListExtents())
        .compose(extents -> {
          leaves.addAll(extents.leaves());
          return askOrigins(leaves, incarnations);
        })
        .compose(_ -> listPacks(packs, null))
        .compose(_ ->
            from.begun() || priorityBuckets.isEmpty()
                ? Future.succeededFuture(List.<String>of())
                : priority(plan, List.copyOf(leaves), packs, priorityBuckets))
        .map(first -> {
          var extents = new TreeSet<>(leaves);
          packs.forEach(pack -> extents.add(extent(plan, pack)));
          return ScanStateMachine.begin(from, List.copyOf(extents), first, incarnations);
        });
  }

  /// A quick scan without an object limit checks all packs of an origin as one unit.
  private static String extent(ScanSpec plan, PackRef pack) {
    boolean atOnce = plan.depth() == Depth.QUICK && plan.maxObjects() == null;
    return atOnce
        ? new ScanUnit.PacksOf(pack.originId()).text()
        : new ScanUnit.Pack(pack.originId(), pack.pack()).text();
  }

  private Future<Void> listPacks(List<PackRef> packs, @Nullable PackRef after) {
    return env.bus()
        .request(CatalogPackContract.LIST_PACKS, new ListPacks(null, after, ROWS_PER_PAGE))
        .compose(page -> {
          packs.addAll(page.packs());
          var next = page.nextAfter();
          return next == null ? Future.succeededFuture() : listPacks(packs, next);
        });
  }

  private Future<List<String>> priority(
      ScanSpec plan, List<String> leaves, List<PackRef> packs, List<String> buckets) {
    return priorityLeaves(leaves, Set.copyOf(buckets))
        .compose(first ->
            priorityPacks(plan, packs, new Scope(buckets, true))
                .map(more -> Stream.concat(first.stream(), more.stream()).toList()));
  }

  private Future<Set<String>> priorityPacks(ScanSpec plan, List<PackRef> packs, Scope scope) {
    var byOrigin = new TreeMap<String, List<String>>();
    for (var pack : packs) {
      byOrigin.computeIfAbsent(pack.originId(), _ -> new ArrayList<>()).add(pack.pack());
    }
    var first = new TreeSet<String>();
    Future<Void> done = Future.succeededFuture();
    for (var origin : byOrigin.entrySet()) {
      var names = origin.getValue();
      for (int from = 0; from < names.size(); from += PACKS_PER_SUM) {
        var some = names.subList(from, Math.min(names.size(), from + PACKS_PER_SUM));
        var request = new SumPacks(origin.getKey(), some, scope);
        done =
            done.compose(_ -> env.bus().request(CatalogPackContract.SUM_PACKS, request))
                .map(response -> {
                  response
                      .packs()
                      .forEach(sum ->
                          first.add(extent(plan, new PackRef(request.originId(), sum.pack()))));
                  return null;
                });
      }
    }
    return done.map(_ -> first);
  }

  /// Ignores unresponsive origins, because the catalog already lists every partition with live
  /// shards.
  private Future<Void> askOrigins(Set<String> leaves, Map<String, String> incarnations) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(found -> {
          var asked = new ArrayList<Future<?>>();
          for (var origin : found.origins()) {
            var incarnation = origin.incarnation();
            if (DamageClassifier.isOurs(origin) && incarnation != null) {
              incarnations.put(origin.id(), incarnation);
              asked.add(askLeaves(origin.id(), incarnation, leaves));
            }
          }
          return Future.join(asked).otherwiseEmpty().mapEmpty();
        });
  }

  private Future<?> askLeaves(String originId, String incarnation, Set<String> leaves) {
    return env.bus()
        .request(OriginContract.LIST_LEAVES.at(originId), new ListLeaves(incarnation))
        .onSuccess(response -> leaves.addAll(response.leaves()))
        .onFailure(cause ->
            LOG.atWarn()
                .addKeyValue("code", KintsugiException.from(cause).code())
                .log(
                    "Failed to list partitions origin={} error={}",
                    originId,
                    KintsugiException.from(cause).text()));
  }

  private Future<List<String>> priorityLeaves(List<String> leaves, Set<String> buckets) {
    var first = new ArrayList<String>();
    Future<Void> done = Future.succeededFuture();
    for (String leaf : leaves) {
      done =
          done.compose(_ -> holds(leaf, null, buckets))
              .map(yes -> {
                if (yes) {
                  first.add(leaf);
                }
                return null;
              });
    }
    return done.map(_ -> first);
  }

  private Future<Boolean> holds(String leaf, @Nullable String after, Set<String> buckets) {
    return env.bus()
        .request(CatalogScanContract.LIST_SHARDS, new ListShards(leaf, after, ROWS_PER_PAGE))
        .compose(page -> {
          boolean here = page.segments().stream().anyMatch(row -> buckets.contains(row.bucket()));
          var next = page.nextAfter();
          return here || next == null ? Future.succeededFuture(here) : holds(leaf, next, buckets);
        });
  }
}
