package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.NotePacksVerified;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Scans one pack on one origin and records its coverage in the catalog.
final class PackScanTask implements ScanTask {
  /// Used only to estimate progress.
  private static final double PACK_BYTES = 64L << 20;

  private final ScanTaskContext errand;
  private final ScanUnit.Pack extent;
  private final @Nullable Long objectsLeft;
  private @Nullable PackPageScanner pages;
  private Instant horizon = Instant.EPOCH;
  private boolean cancelled;

  PackScanTask(ScanTaskContext errand, String originId, String pack, @Nullable Long objectsLeft) {
    this.errand = errand;
    extent = new ScanUnit.Pack(originId, pack);
    this.objectsLeft = objectsLeft;
  }

  @Override
  public Future<Outcome> run() {
    return errand
        .horizon()
        .get()
        .compose(at -> {
          horizon = at;
          return errand.origins();
        })
        .compose(origins -> {
          if (cancelled) {
            return ScanTaskContext.calledOff();
          }
          var walk = new PackPageScanner(errand, extent, origins, objectsLeft);
          pages = walk;
          return walk.run().compose(outcome -> noteCoverage(walk).map(outcome));
        });
  }

  private Future<Void> noteCoverage(PackPageScanner walk) {
    if (!walk.isCovered()) {
      return Future.succeededFuture();
    }
    var note =
        new NotePacksVerified(
            extent.originId(), List.of(extent.pack()), errand.plan().depthWord(), horizon);
    return errand.env().bus().request(CatalogPackContract.NOTE_PACKS_VERIFIED, note).mapEmpty();
  }

  @Override
  public void cancel() {
    cancelled = true;
    if (pages != null) {
      pages.cancel();
    }
  }

  @Override
  public double fraction() {
    return pages == null ? 0 : Math.clamp(pages.lastOffset() / PACK_BYTES, 0, 1);
  }

  @Override
  public long shareBytesPerSecond() {
    return errand.shareBytesPerSecond();
  }
}
