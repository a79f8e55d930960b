package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.origin.DeviceCheck;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.List;

/// Checks all shard origins as devices, in parallel, for one scan.
final class ScanDeviceChecker {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /// A scan does not end with older results.
  private static final Duration MAX_AGE = Duration.ofMinutes(1);

  private final RuntimeEnvironment env;
  private boolean running;
  private boolean checked;
  private long checkedNanos;

  ScanDeviceChecker(RuntimeEnvironment env) {
    this.env = env;
  }

  boolean isRunning() {
    return running;
  }

  boolean hasChecked() {
    return checked;
  }

  boolean hasCheckedRecently() {
    return checked && env.nanos() - checkedNanos < MAX_AGE.toNanos();
  }

  /// Returns the results, ordered by origin id. Fails only if the origins cannot be listed.
  Future<List<DeviceCheck>> checkAll() {
    running = true;
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(origins -> Future.all(origins.byId().values().stream().map(this::check).toList()))
        .map(all -> all.<DeviceCheck>list())
        .andThen(result -> {
          running = false;
          checked = result.succeeded();
          checkedNanos = env.nanos();
        });
  }

  private Future<DeviceCheck> check(OriginState origin) {
    var originId = origin.id();
    if (origin.flags().contains(OriginState.DISABLED)) {
      return Future.succeededFuture(unknown(originId, "the origin is disabled"));
    }
    var result = Promise.<DeviceCheck>promise();
    var timer =
        env.after(
            TIMEOUT,
            () ->
                result.tryComplete(
                    unknown(originId, "no response within " + TIMEOUT.toSeconds() + " s")));
    env.bus()
        .request(OriginContract.CHECK_DEVICE.at(originId), new CheckOrigin(originId))
        .otherwise(cause -> unknown(originId, KintsugiException.from(cause).text()))
        .onSuccess(result::tryComplete);
    return result.future().andThen(_ -> timer.cancel());
  }

  private DeviceCheck unknown(String originId, String reason) {
    return DeviceCheck.unknown(originId, RpcMethod.redactAddresses(reason), env.clock().instant());
  }
}
