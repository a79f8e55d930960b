package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.PackPage;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSummary;
import io.kintsugi.contract.catalog.CatalogPackContract.SummarizePacks;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Quick-scans all packs of one origin by name and size. A pack passes if it is long enough to
/// contain its last live record; otherwise its records are checked individually.
final class PackInventoryScanTask implements ScanTask {
  private static final Logger LOG = LoggerFactory.getLogger(PackInventoryScanTask.class);
  private static final int NAMES_PER_PAGE = 8;
  private static final int PACKS_PER_UPDATE = 1000;

  private final ScanTaskContext context;
  private final String originId;
  private final List<PackSummary> summaries = new ArrayList<>();
  private final List<String> coveredPacks = new ArrayList<>();
  private ScanCounters counters = ScanCounters.NONE;
  private boolean allInScope = true;
  private Instant watermark = Instant.EPOCH;

  PackInventoryScanTask(ScanTaskContext context, String originId) {
    this.context = context;
    this.originId = originId;
  }

  @Override
  public Future<Outcome> run() {
    return context
        .prepare()
        .compose(timestamp -> {
          watermark = timestamp;
          // Read the catalog first: every record it lists is already on the origin.
          return PagingLoop.forEach(this::listExpected, PackPage::nextAfter, this::loadSummaries);
        })
        .compose(_ -> listPacks())
        .compose(storedPacks -> compare(storedPacks))
        .compose(_ -> recordCoverage())
        .map(_ -> new Outcome(counters, List.of()));
  }

  private Future<PackPage> listExpected(@Nullable PackRef after) {
    var request = new ListPacks(originId, after, NAMES_PER_PAGE);
    return context.isCancelled()
        ? ScanTaskContext.cancelledFuture()
        : context.request(CatalogPackContract.LIST_PACKS, request);
  }

  private Future<?> loadSummaries(PackPage page) {
    var names = page.packs().stream().map(PackRef::pack).toList();
    var request = new SummarizePacks(originId, names, context.spec().scope());
    return context
        .request(CatalogPackContract.SUMMARIZE_PACKS, request)
        .onSuccess(response -> {
          summaries.addAll(response.packs());
          allInScope &= response.allInScope();
        });
  }

  /// Returns the origin's packs by name, or null if they cannot be listed.
  private Future<@Nullable Map<String, Pack>> listPacks() {
    var incarnation = context.usableIncarnation(originId);
    if (incarnation == null) {
      return Future.succeededFuture(null);
    }
    return context
        .request(OriginContract.LIST_PACKS.at(originId), new OriginContract.ListPacks(incarnation))
        .<@Nullable Map<String, Pack>>map(response -> {
          var storedPacks = new HashMap<String, Pack>();
          response.packs().forEach(pack -> storedPacks.put(pack.name(), pack));
          return storedPacks;
        })
        .otherwise(cause -> {
          LOG.atWarn()
              .addKeyValue("task", context.scanId())
              .addKeyValue("code", KintsugiException.from(cause).code())
              .log(
                  "Failed to list packs origin={} error={}",
                  originId,
                  KintsugiException.from(cause).text());
          return null;
        });
  }

  private Future<Void> compare(@Nullable Map<String, Pack> storedPacks) {
    Future<Void> done = Future.succeededFuture();
    for (var summary : summaries) {
      if (!context.origins().containsKey(originId)) {
        // The summary of a removed origin still counts deleted shards. Only live ones matter.
        done = done.compose(_ -> scanRecords(summary));
      } else if (storedPacks == null) {
        count(summary, summary.records());
      } else if (isLongEnough(summary, storedPacks.get(summary.pack()))) {
        coveredPacks.add(summary.pack());
        count(summary, 0);
      } else {
        done = done.compose(_ -> scanRecords(summary));
      }
    }
    return done;
  }

  private boolean isLongEnough(PackSummary summary, @Nullable Pack pack) {
    var origin = context.origins().get(originId);
    return pack != null
        && pack.sizeBytes() >= summary.endBytes()
        && origin != null
        && summary.incarnation() != null
        && summary.incarnation().equals(origin.incarnation());
  }

  private void count(PackSummary summary, long unreachable) {
    var unreachableOrigins = unreachable == 0 ? List.<String>of() : List.of(originId);
    counters =
        counters.plus(
            new ScanCounters(
                summary.objects(), summary.bytes(), 0, 0, unreachable, unreachableOrigins));
  }

  private Future<Void> scanRecords(PackSummary summary) {
    var scanner = new PackScanTask(context, new ScanUnit.Pack(originId, summary.pack()), null);
    return scanner
        .scanRecords()
        .map(outcome -> {
          counters = counters.plus(outcome.counters());
          if (scanner.isCovered()) {
            coveredPacks.add(summary.pack());
          }
          return null;
        });
  }

  private Future<Void> recordCoverage() {
    return SequentialFutures.forEach(
        SequentialFutures.partition(
            allInScope ? coveredPacks : List.<String>of(), PACKS_PER_UPDATE),
        packs -> context.recordPackCoverage(originId, packs, watermark));
  }
}
