package io.kintsugi.origin.verify;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.model.HealCause;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.io.DriverErrorMapper;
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
  private static final int PROBE_BYTES = 512;

  private BadSectorDetector() {}

  /// Runs a verification and retries it once after an I/O error. Fails with the error unless it is
  /// confined to this shard.
  static Future<ShardFinding> verifyWithRetry(
      ShardOrigin origin, ShardName name, Supplier<Future<ShardFinding>> verification) {
    return verification
        .get()
        .recover(firstFailure ->
            requireIsolatedError(origin, firstFailure)
                .compose(_ ->
                    verification
                        .get()
                        .recover(secondFailure -> onRepeatedFailure(origin, name, secondFailure))));
  }

  private static Future<ShardFinding> onRepeatedFailure(
      ShardOrigin origin, ShardName name, Throwable cause) {
    return requireIsolatedError(origin, cause)
        .map(_ -> {
          var reason =
              "suspected bad sector: "
                  + origin.recordIsolatedFailure(IoOperationType.READ, cause).text();
          reportDamage(origin, name, reason);
          return ShardFindingMapper.unreachable(name.path(), reason);
        });
  }

  /// Fails with `cause` unless it is an I/O error and the marker still reads and verifies.
  private static Future<Boolean> requireIsolatedError(ShardOrigin origin, Throwable cause) {
    return !(DriverErrorMapper.driverError(cause) instanceof DriverError.Io)
        ? Future.failedFuture(cause)
        : origin
            .runChecked(() -> canReadMarker(origin))
            .compose(
                readable -> readable ? origin.verifyOwnership() : Future.succeededFuture(false))
            .otherwise(false)
            .compose(originHealthy ->
                originHealthy ? Future.succeededFuture(true) : Future.failedFuture(cause));
  }

  /// Bypasses the page cache to test the disk itself.
  private static boolean canReadMarker(ShardOrigin origin) throws DriverException {
    var marker = origin.driver().openUncached(OriginMarker.FILE_NAME);
    try {
      return marker.read(ByteBuffer.allocate(PROBE_BYTES), 0) > 0;
    } finally {
      marker.close();
    }
  }

  private static void reportDamage(ShardOrigin origin, ShardName name, String reason) {
    var damage =
        new Damage(
            name.writeId().toString(),
            name.index(),
            name.attemptId().toString(),
            origin.id(),
            ShardStatus.UNREACHABLE,
            false,
            reason);
    origin
        .env()
        .bus()
        .request(
            CatalogHealContract.REPORT_DAMAGE,
            new ReportDamage(List.of(damage), HealCause.READ, null, null))
        .onFailure(cause ->
            LOG.warn(
                "Failed to report unreadable shard, the next verification will retry shard={}"
                    + " origin={} error={}",
                name.path(),
                origin.id(),
                KintsugiException.from(cause).text()));
  }
}
