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

/// Carries the brakes between the catalog, which keeps them, and the origins, which obey them. A
/// brake is kept before it is told, so that it outlives everybody.
final class SafeModeCoordinator {
  private static final Logger LOG = LoggerFactory.getLogger(SafeModeCoordinator.class);

  private final RuntimeEnvironment env;
  private final Map<String, String> held = new TreeMap<>();

  SafeModeCoordinator(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Those that are held, with the reason.
  Map<String, String> held() {
    return held;
  }

  /// Tells every origin what is kept of it.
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

  /// Never fails: one that is away, or switched off, hears of it when it is back, and keeps no
  /// other from being braked or collected.
  private Future<Void> tell(String originId, @Nullable String reason) {
    return env.bus()
        .request(OriginGcContract.BRAKE_ORIGIN.at(originId), new BrakeOrigin(reason))
        .<Void>mapEmpty()
        .recover(cause -> {
          LOG.warn(
              "origin={} not told of its brake: {}",
              originId,
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  /// Weighs what was found last on each origin, and brakes where that is too bad.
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
            LOG.info("origin={} brake released", originId);
          } else {
            held.put(originId, reason);
            LOG.warn("origin={} braked: nothing is written or removed there: {}", originId, reason);
          }
          env.bus().publish(GcContract.BRAKE_MOVED, new BrakeMoved(originId, reason));
          return tell(originId, reason);
        });
  }

  /// Releases an origin of which scans found since that it is sound, or that an operator vouches
  /// for.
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

  /// That it answers well says nothing of its bytes: scans must have read them since.
  private Future<BrakeMoved> releaseIfSound(String originId, String reason, Verdicts found) {
    var objection = SafeModePolicy.objection(found);
    return env.bus()
        .request(OriginContract.CHECK_ORIGIN, new CheckOrigin(originId))
        .compose(origin -> {
          var why = isWell(origin) ? objection : "it is not well";
          return why == null
              ? release(originId)
              : Future.succeededFuture(new BrakeMoved(originId, reason + "; not released: " + why));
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
