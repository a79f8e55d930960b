package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordPacksVerified;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Scans one pack on one origin and records its coverage in the catalog.
final class PackScanTask implements ScanTask {
  private final ScanTaskContext context;
  private final ScanUnit.Pack unit;
  private final @Nullable Long objectsLeft;
  private @Nullable PackPageScanner activeScanner;
  private Instant watermark = Instant.EPOCH;
  private boolean cancelled;

  PackScanTask(ScanTaskContext context, String originId, String pack, @Nullable Long objectsLeft) {
    this.context = context;
    unit = new ScanUnit.Pack(originId, pack);
    this.objectsLeft = objectsLeft;
  }

  @Override
  public Future<Outcome> run() {
    return context
        .watermark()
        .get()
        .compose(timestamp -> {
          watermark = timestamp;
          return context.fetchOrigins();
        })
        .compose(origins -> {
          if (cancelled) {
            return ScanTaskContext.cancelledFuture();
          }
          var scanner = new PackPageScanner(context, unit, origins, objectsLeft);
          activeScanner = scanner;
          return scanner.run().compose(outcome -> recordCoverage(scanner).map(outcome));
        });
  }

  private Future<Void> recordCoverage(PackPageScanner scanner) {
    if (!scanner.isCovered()) {
      return Future.succeededFuture();
    }
    var request =
        new RecordPacksVerified(
            unit.originId(),
            List.of(unit.pack()),
            context.coverageDepth(unit.originId()),
            watermark);
    return context
        .env()
        .bus()
        .request(CatalogPackContract.RECORD_PACKS_VERIFIED, request)
        .mapEmpty();
  }

  @Override
  public void cancel() {
    cancelled = true;
    if (activeScanner != null) {
      activeScanner.cancel();
    }
  }
}
