package io.kintsugi.origin.verify;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Distinguishes an unreadable shard from a failing origin. If a shard fails twice while the marker
/// stays readable from disk, it is probably on a bad sector. The shard is then queued for heal,
/// which checks it again before treating it as lost.
final class BadSectorDetector {
  private static final Logger LOG = LoggerFactory.getLogger(BadSectorDetector.class);
  private static final int PROOF_BYTES = 512;

  private BadSectorDetector() {}

  /// Runs a verification and retries it once after an I/O error. Fails with the error unless it is
  /// confined to this shard.
  static Future<ShardFinding> look(
      ShardOrigin origin, ShardName name, Supplier<Future<ShardFinding>> look) {
    return look.get()
        .recover(first ->
            ifOfItAlone(origin, first)
                .compose(_ -> look.get().recover(second -> tell(origin, name, second))));
  }

  private static Future<ShardFinding> tell(ShardOrigin origin, ShardName name, Throwable cause) {
    return ifOfItAlone(origin, cause)
        .map(_ -> {
          var why = "suspected bad sector: " + origin.doubt(IoOperationType.READ, cause).text();
          report(origin, name, why);
          return ShardFindingMapper.unreachable(name.path(), why);
        });
  }

  /// Fails with `cause` unless it is an I/O error and the marker still reads and verifies.
  private static Future<Boolean> ifOfItAlone(ShardOrigin origin, Throwable cause) {
    return !(DriverErrorMapper.fault(cause) instanceof DriverError.Io)
        ? Future.failedFuture(cause)
        : origin
            .open(() -> givesBytes(origin), _ -> {})
            .compose(gives -> gives ? origin.isStillOurs() : Future.succeededFuture(false))
            .otherwise(false)
            .compose(well -> well ? Future.succeededFuture(true) : Future.failedFuture(cause));
  }

  /// Bypasses the page cache to test the disk itself.
  private static boolean givesBytes(ShardOrigin origin) throws DriverException {
    var marker = origin.driver().openUncached(OriginMarker.FILE_NAME);
    try {
      return marker.read(ByteBuffer.allocate(PROOF_BYTES), 0) > 0;
    } finally {
      marker.close();
    }
  }

  private static void report(ShardOrigin origin, ShardName name, String why) {
    var damage =
        new Damage(
            name.writeId().toString(),
            name.index(),
            name.attemptId().toString(),
            origin.id(),
            ShardStatus.UNREACHABLE,
            false,
            why);
    origin
        .env()
        .bus()
        .request(
            CatalogHealContract.REPORT_DAMAGE,
            new ReportDamage(List.of(damage), "read", null, null))
        .onFailure(cause ->
            LOG.warn(
                "Failed to report unreadable shard, the next verification will retry shard={} origin={} error={}",
                name.path(),
                origin.id(),
                KintsugiException.from(cause).text()));
  }
}
