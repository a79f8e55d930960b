package io.kintsugi.gc;

import io.kintsugi.contract.GcContract;
import io.kintsugi.contract.GcContract.BrakeMoved;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.GetLitter;
import io.kintsugi.contract.catalog.CatalogGcContract.ListVerdicts;
import io.kintsugi.contract.catalog.CatalogGcContract.SetBrake;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdicts;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.BrakeOrigin;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Propagates safe-mode state from the catalog, which stores it, to the origins, which enforce it.
///
/// The state is stored before an origin is notified, so it survives a crash.
final class SafeModeCoordinator {
  private static final Logger LOG = LoggerFactory.getLogger(SafeModeCoordinator.class);

  private final RuntimeEnvironment env;
  private final Map<String, String> held = new TreeMap<>();

  SafeModeCoordinator(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns the reason for each origin in safe mode, by origin id.
  Map<String, String> held() {
    return held;
  }

  /// Sends the stored state to every origin that reports a different one.
  Future<Void> renew() {
    return env.bus()
        .request(CatalogGcContract.GET_LITTER, new GetLitter())
        .compose(litter ->
            origins()
                .compose(origins -> {
                  held.clear();
                  var told = new ArrayList<Future<Void>>();
                  for (var of : litter.origins()) {
                    var reason = of.braked();
                    if (reason != null) {
                      held.put(of.originId(), reason);
                    }
                    var origin = origins.get(of.originId());
                    if (origin != null && !Objects.equals(origin.braked(), reason)) {
                      told.add(tell(of.originId(), reason));
                    }
                  }
                  return Future.all(told).mapEmpty();
                }));
  }

  private Future<Map<String, OriginState>> origins() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(list -> {
          var origins = new TreeMap<String, OriginState>();
          list.origins().forEach(origin -> origins.put(origin.id(), origin));
          return origins;
        });
  }

  /// Never fails. An unreachable origin is updated by a later [#syncOrigins].
  private Future<Void> tell(String originId, @Nullable String reason) {
    return env.bus()
        .request(OriginGcContract.BRAKE_ORIGIN.at(originId), new BrakeOrigin(reason))
        .<Void>mapEmpty()
        .recover(cause -> {
          LOG.warn(
              "Failed to send safe-mode state origin={} error={}",
              originId,
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  /// Puts every origin with too much recent corruption into safe mode.
  Future<Void> lookAtAll() {
    return renew()
        .compose(_ -> origins())
        .compose(origins -> {
          var looks = new ArrayList<Future<Void>>();
          for (var id : origins.keySet()) {
            if (!held.containsKey(id)) {
              looks.add(lookAt(id));
            }
          }
          return Future.all(looks).mapEmpty();
        });
  }

  private Future<Void> lookAt(String originId) {
    return env.bus()
        .request(CatalogGcContract.LIST_VERDICTS, new ListVerdicts(originId))
        .compose(found -> {
          var reason = SafeModePolicy.reason(found.verdicts());
          return reason == null ? Future.succeededFuture() : move(originId, reason);
        });
  }

  private Future<Void> move(String originId, @Nullable String reason) {
    return env.bus()
        .request(CatalogGcContract.SET_BRAKE, new SetBrake(originId, reason))
        .compose(_ -> {
          if (reason == null) {
            held.remove(originId);
            LOG.info("Origin left safe mode origin={}", originId);
          } else {
            held.put(originId, reason);
            LOG.warn("Origin entered safe mode, writes and deletions are suspended origin={} reason={}", originId, reason);
          }
          env.bus().publish(GcContract.BRAKE_MOVED, new BrakeMoved(originId, reason));
          return tell(originId, reason);
        });
  }

  /// Leaves safe mode if the origin has recovered or `force` is set.
  Future<BrakeMoved> review(String originId, boolean force) {
    return env.bus()
        .request(CatalogGcContract.LIST_VERDICTS, new ListVerdicts(originId))
        .compose(found -> {
          var reason = found.braked();
          if (reason == null) {
            return Future.succeededFuture(new BrakeMoved(originId, null));
          }
          return force ? release(originId) : releaseIfSound(originId, reason, found);
        });
  }

  /// A health check says nothing about the data, so scans must also have verified it.
  private Future<BrakeMoved> releaseIfSound(String originId, String reason, Verdicts found) {
    var objection = SafeModePolicy.objection(found);
    return env.bus()
        .request(OriginContract.CHECK_ORIGIN, new CheckOrigin(originId))
        .compose(origin -> {
          var why = isWell(origin) ? objection : "origin is unhealthy";
          return why == null
              ? release(originId)
              : Future.succeededFuture(new BrakeMoved(originId, reason + "; cannot leave safe mode: " + why));
        });
  }

  private static boolean isWell(OriginState origin) {
    return origin.marker().equals("ours")
        && origin.consecutiveFailures() == 0
        && !origin.health().equals("unhealthy")
        && !origin.health().equals("unknown");
  }

  private Future<BrakeMoved> release(String originId) {
    return move(originId, null).map(new BrakeMoved(originId, null));
  }
}
