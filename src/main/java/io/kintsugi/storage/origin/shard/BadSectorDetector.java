package io.kintsugi.storage.origin.shard;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Distinguishes an unreadable shard from a failing origin. An I/O error is confined to the shard
/// if the marker can still be read from the disk. Such an error does not count against the origin,
/// and queues the shard for a heal.
///
/// A verification that meets it twice in a row has found a bad sector, and the shard is corrupt. An
/// object store has no sectors and fails at random, so its shards stay unreachable instead.
public final class BadSectorDetector {
  private static final Logger LOG = LoggerFactory.getLogger(BadSectorDetector.class);
  private static final int PROBE_BYTES = 512;

  private BadSectorDetector() {}

  /// Records the failure of a read, and completes with the failure for its caller.
  public static Future<KintsugiException> recordReadFailure(
      ShardOrigin origin, ShardName name, Throwable cause) {
    Future<Boolean> isolated =
        hasSectors(origin) ? requireIsolatedError(origin, cause) : Future.failedFuture(cause);
    return isolated
        .map(_ -> {
          var failure = origin.recordIsolatedFailure(IoOperationType.READ, cause);
          reportDamage(
              origin, name, ShardStatus.UNREACHABLE, "suspected bad sector: " + failure.text());
          return failure;
        })
        .otherwise(_ -> origin.recordFailure(IoOperationType.READ, cause));
  }

  /// Runs a verification and retries it once after an I/O error. Fails with the error unless it is
  /// confined to this shard.
  public static Future<ShardFinding> verifyWithRetry(
      ShardOrigin origin, ShardName name, Supplier<Future<ShardFinding>> verification) {
    return verification.get().recover(failure -> retry(origin, name, failure, verification));
  }

  /// Like [#verifyWithRetry], after the first attempt has failed.
  public static Future<ShardFinding> retry(
      ShardOrigin origin,
      ShardName name,
      Throwable firstFailure,
      Supplier<Future<ShardFinding>> verification) {
    return requireIsolatedError(origin, firstFailure)
        .compose(_ -> verification.get().recover(again -> onRepeatedFailure(origin, name, again)));
  }

  /// Reports the damage itself, because bad sectors are so slow that the caller may have given up.
  private static Future<ShardFinding> onRepeatedFailure(
      ShardOrigin origin, ShardName name, Throwable cause) {
    return requireIsolatedError(origin, cause)
        .map(_ -> {
          var reason =
              "unreadable: " + origin.recordIsolatedFailure(IoOperationType.READ, cause).text();
          var status = hasSectors(origin) ? ShardStatus.CORRUPT : ShardStatus.UNREACHABLE;
          if (status == ShardStatus.CORRUPT) {
            origin.healthTracker().recordBadSector();
          }
          reportDamage(origin, name, status, reason);
          return ShardFinding.unread(name.path(), status, reason);
        });
  }

  private static boolean hasSectors(ShardOrigin origin) {
    return origin.kind() != OriginKind.S3;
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

  private static void reportDamage(
      ShardOrigin origin, ShardName name, ShardStatus status, String reason) {
    var damage =
        new Damage(
            name.writeId().toString(),
            name.index(),
            name.attemptId().toString(),
            origin.id(),
            status,
            false,
            reason);
    origin
        .env()
        .bus()
        .request(
            CatalogHealContract.REPORT_DAMAGE,
            new ReportDamage(List.of(damage), HealCause.READ, null, null))
        .onSuccess(_ ->
            origin
                .env()
                .bus()
                .publish(HealContract.DAMAGE_REPORTED, new DamageReported(HealCause.READ, 1)))
        .onFailure(cause ->
            LOG.warn(
                "Failed to report unreadable shard, the next verification will retry shard={}"
                    + " origin={} error={}",
                name.path(),
                origin.id(),
                KintsugiException.from(cause).text()));
  }
}
