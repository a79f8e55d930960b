package io.kintsugi.gc;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.CollectionHeld;
import io.kintsugi.contract.catalog.CatalogGcContract.HoldCollection;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The right to collect, held for a pass and renewed meanwhile. Two never have it; whoever lost it
/// without knowing gets nothing handed out by the catalog.
final class GcLease {
  private static final Logger LOG = LoggerFactory.getLogger(GcLease.class);

  /// A lease is renewed so many times in its life.
  private static final int RENEWALS = 3;

  private final RuntimeEnvironment env;
  private final String holder;
  private RuntimeEnvironment.@Nullable Timer renewal;
  private boolean held;

  GcLease(RuntimeEnvironment env) {
    this.env = env;
    holder = env.node() + "/collect/" + HexFormat.of().toHexDigits(env.random().nextLong());
  }

  boolean isHeld() {
    return held;
  }

  /// Answers who has it now.
  Future<CollectionHeld> take() {
    return ask()
        .onSuccess(response -> {
          held = response.held();
          renewLater(response);
        });
  }

  private Future<CollectionHeld> ask() {
    return env.bus().request(CatalogGcContract.HOLD_COLLECTION, new HoldCollection(holder, false));
  }

  private void renewLater(CollectionHeld response) {
    if (!held) {
      return;
    }
    renewal =
        env.after(Duration.ofMillis(Math.max(1, response.leaseMillis() / RENEWALS)), this::renew);
  }

  private void renew() {
    if (held) {
      ask()
          .onSuccess(response -> {
            // It may have been given back meanwhile.
            held &= response.held();
            renewLater(response);
          })
          .onFailure(cause -> {
            LOG.warn("collection not held any more: {}", KintsugiException.from(cause).text());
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
        .request(CatalogGcContract.HOLD_COLLECTION, new HoldCollection(holder, true))
        .<Void>mapEmpty()
        .otherwiseEmpty();
  }
}
