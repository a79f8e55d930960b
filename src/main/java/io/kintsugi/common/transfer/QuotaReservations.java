package io.kintsugi.common.transfer;

import io.kintsugi.contract.catalog.CatalogContract.QuotaChecked;
import io.kintsugi.contract.model.bucket.QuotaUsage;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Vertx;
import io.vertx.core.shareddata.Shareable;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// Counts the bodies that a node is receiving towards the byte limits of their quotas. The catalog
/// learns of a write only at its commit, but its shards or spool file take space from the start.
/// Thread-safe.
///
/// What the bodies add must fit into the room that is left. An overwrite may add nothing, so their
/// full sizes are limited too, to what the quota could hold.
public final class QuotaReservations implements Shareable {
  private record Reserved(long addedBytes, long sizeBytes) {
    static final Reserved NONE = new Reserved(0, 0);
  }

  private final Map<String, Reserved> byHolder = new HashMap<>();

  QuotaReservations() {}

  /// Returns the instance that all verticles of the node share.
  public static QuotaReservations of(Vertx vertx) {
    return vertx
        .sharedData()
        .<String, QuotaReservations>getLocalMap(QuotaReservations.class.getName())
        .computeIfAbsent("reservations", _ -> new QuotaReservations());
  }

  /// Returns an empty reservation.
  public Reservation open(QuotaChecked checked) {
    return new Reservation(checked);
  }

  private synchronized void add(List<QuotaUsage> quotas, long addedBytes, long sizeBytes) {
    for (var quota : quotas) {
      requireRoom(quota, addedBytes, sizeBytes);
    }
    for (var quota : quotas) {
      var old = byHolder.getOrDefault(quota.holder(), Reserved.NONE);
      byHolder.put(
          quota.holder(), new Reserved(old.addedBytes() + addedBytes, old.sizeBytes() + sizeBytes));
      byHolder.remove(quota.holder(), Reserved.NONE);
    }
  }

  private void requireRoom(QuotaUsage quota, long addedBytes, long sizeBytes) {
    long maxBytes = Objects.requireNonNull(quota.quota().maxBytes());
    long usedBytes = quota.used().countedBytes();
    var reserved = byHolder.getOrDefault(quota.holder(), Reserved.NONE);
    if (addedBytes > Math.max(0, maxBytes - usedBytes - reserved.addedBytes())) {
      var advice =
          "That includes %s bytes of uploads in progress. Delete objects or old versions"
              .formatted(reserved.addedBytes());
      throw quota.exceeded("bytes", maxBytes, usedBytes + reserved.addedBytes(), advice);
    }
    if (sizeBytes > Math.max(0, Math.max(maxBytes, usedBytes) - reserved.sizeBytes())) {
      throw KintsugiException.unavailable(
          "Cannot write: %s has %s bytes of uploads in progress and a quota of %s bytes. Retry when they have ended."
              .formatted(quota.holder(), reserved.sizeBytes(), maxBytes),
          FailureReason.SLOW_DOWN);
    }
  }

  /// The room that one body holds. It must be released before the commit, or it would count twice.
  public final class Reservation {
    private final List<QuotaUsage> quotas;
    private final long overwrittenBytes;
    private long sizeBytes;

    private Reservation(QuotaChecked checked) {
      quotas = checked.quotas().stream().filter(each -> each.quota().maxBytes() != null).toList();
      overwrittenBytes = checked.overwrittenBytes();
    }

    /// Throws QUOTA_EXCEEDED if the body does not fit, or UNAVAILABLE if it only has to wait for
    /// other overwrites.
    public void resize(long newSizeBytes) {
      if (!quotas.isEmpty()) {
        long addedBytes =
            Math.max(newSizeBytes, overwrittenBytes) - Math.max(sizeBytes, overwrittenBytes);
        add(quotas, addedBytes, newSizeBytes - sizeBytes);
        sizeBytes = newSizeBytes;
      }
    }

    public void release() {
      resize(0);
    }
  }
}
