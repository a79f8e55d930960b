package io.kintsugi.gc;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.AcquireGcLease;
import io.kintsugi.contract.catalog.CatalogGcContract.GcLeaseStatus;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The cluster-wide exclusive lease for one GC pass, renewed in the background. The catalog rejects
/// a holder that lost the lease without noticing, by its epoch.
final class GcLease {
  private static final Logger LOG = LoggerFactory.getLogger(GcLease.class);

  private static final int RENEWALS_PER_LEASE = 3;

  private final RuntimeEnvironment env;
  private final String holder;
  private RuntimeEnvironment.@Nullable Timer renewal;
  private boolean held;

  GcLease(RuntimeEnvironment env) {
    this.env = env;
    holder = env.node() + "/gc/" + HexFormat.of().toHexDigits(env.random().nextLong());
  }

  boolean isHeld() {
    return held;
  }

  /// Tries to acquire the lease and returns its current holder.
  Future<GcLeaseStatus> acquire() {
    return requestLease()
        .onSuccess(response -> {
          held = response.acquired();
          scheduleRenewal(response);
        });
  }

  private Future<GcLeaseStatus> requestLease() {
    return env.bus().request(CatalogGcContract.ACQUIRE_GC_LEASE, new AcquireGcLease(holder, false));
  }

  private void scheduleRenewal(GcLeaseStatus response) {
    if (!held) {
      return;
    }
    renewal =
        env.after(
            Duration.ofMillis(Math.max(1, response.leaseMillis() / RENEWALS_PER_LEASE)),
            this::renew);
  }

  private void renew() {
    if (held) {
      requestLease()
          .onSuccess(response -> {
            // The lease may have been released while the request was in flight.
            held &= response.acquired();
            scheduleRenewal(response);
          })
          .onFailure(cause -> {
            LOG.warn("Failed to renew GC lease error={}", KintsugiException.from(cause).text());
            held = false;
          });
    }
  }

  Future<Void> release() {
    if (!held) {
      return Future.succeededFuture();
    }
    held = false;
    if (renewal != null) {
      renewal.cancel();
    }
    return env.bus()
        .request(CatalogGcContract.ACQUIRE_GC_LEASE, new AcquireGcLease(holder, true))
        .<Void>mapEmpty()
        .otherwiseEmpty();
  }
}
