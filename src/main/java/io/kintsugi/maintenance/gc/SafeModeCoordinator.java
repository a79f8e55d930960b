package io.kintsugi.maintenance.gc;

import static io.kintsugi.core.VirtualThreads.async;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.GetGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.GetVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifyStats;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.SafeModeState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginGcContract;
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
  private final Map<String, String> safeModeReasons = new TreeMap<>();

  SafeModeCoordinator(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns the reason for each origin in safe mode, by origin id.
  Map<String, String> safeModeReasons() {
    return safeModeReasons;
  }

  /// Sends the stored state to every origin that reports a different one.
  void syncOrigins() {
    var stats = env.bus().call(CatalogGcContract.GET_GARBAGE_STATS, new GetGarbageStats());
    var origins = fetchOrigins();
    safeModeReasons.clear();
    var notifications = new ArrayList<Future<Void>>();
    for (var originStats : stats.origins()) {
      var reason = originStats.safeModeReason();
      if (reason != null) {
        safeModeReasons.put(originStats.originId(), reason);
      }
      var origin = origins.get(originStats.originId());
      if (origin != null && !Objects.equals(origin.safeModeReason(), reason)) {
        notifications.add(notifyOrigin(originStats.originId(), reason));
      }
    }
    Future.all(notifications).await();
  }

  private Map<String, OriginState> fetchOrigins() {
    return env.bus().call(OriginContract.LIST_ORIGINS, new ListOrigins()).byId();
  }

  /// Never fails. An unreachable origin is updated by a later [#syncOrigins].
  private Future<Void> notifyOrigin(String originId, @Nullable String reason) {
    return env.bus()
        .request(
            OriginGcContract.SET_SAFE_MODE.at(originId), new OriginGcContract.SetSafeMode(reason))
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
  void checkAll() {
    syncOrigins();
    var checks = new ArrayList<Future<Void>>();
    for (var id : fetchOrigins().keySet()) {
      if (!safeModeReasons.containsKey(id)) {
        checks.add(async(() -> check(id)));
      }
    }
    Future.all(checks).await();
  }

  private void check(String originId) {
    var reason = SafeModePolicy.reasonToEnter(loadVerifyStats(originId).samples());
    if (reason != null) {
      setSafeMode(originId, reason);
    }
  }

  private VerifyStats loadVerifyStats(String originId) {
    return env.bus().call(CatalogGcContract.GET_VERIFY_STATS, new GetVerifyStats(originId));
  }

  private void setSafeMode(String originId, @Nullable String reason) {
    env.bus()
        .call(CatalogGcContract.SET_SAFE_MODE, new CatalogGcContract.SetSafeMode(originId, reason));
    if (reason == null) {
      safeModeReasons.remove(originId);
      LOG.info("Origin left safe mode origin={}", originId);
    } else {
      safeModeReasons.put(originId, reason);
      LOG.warn(
          "Origin entered safe mode, writes and deletions are suspended origin={} reason={}",
          originId,
          reason);
    }
    env.bus().publish(GcContract.SAFE_MODE_CHANGED, new SafeModeState(originId, reason));
    notifyOrigin(originId, reason).await();
  }

  /// Leaves safe mode if the origin has recovered or `force` is set.
  SafeModeState tryLeave(String originId, boolean force) {
    var verifyStats = loadVerifyStats(originId);
    var reason = verifyStats.safeModeReason();
    if (reason != null) {
      var blocker = force ? null : findBlocker(originId, verifyStats);
      if (blocker != null) {
        return new SafeModeState(originId, reason + "; cannot leave safe mode: " + blocker);
      }
      setSafeMode(originId, null);
    }
    return new SafeModeState(originId, null);
  }

  /// A health check says nothing about the data, so scans must also have verified it.
  private @Nullable String findBlocker(String originId, VerifyStats verifyStats) {
    var origin = env.bus().call(OriginContract.CHECK_ORIGIN, new CheckOrigin(originId));
    return isHealthy(origin) ? SafeModePolicy.reasonToStay(verifyStats) : "origin is unhealthy";
  }

  private static boolean isHealthy(OriginState origin) {
    return origin.owned() && origin.consecutiveFailures() == 0 && origin.health().isUp();
  }
}
