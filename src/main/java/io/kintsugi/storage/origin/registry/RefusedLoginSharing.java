package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.LoginAttempted;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.driver.RefusedLogins;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Shares the node's [RefusedLogins] with the other nodes and with its own next start. Both are
/// hints: a lost event or file costs one more failed login.
public final class RefusedLoginSharing {
  private static final Logger LOG = LoggerFactory.getLogger(RefusedLoginSharing.class);

  record Saved(Map<String, RefusedLogins.Refusal> refusals) {}

  private final RuntimeEnvironment env;
  private final NodeIdentityFiles files;
  private final RefusedLogins logins;
  private Future<?> lastSave = Future.succeededFuture();

  public RefusedLoginSharing(
      RuntimeEnvironment env, Context context, KeyRing keys, @Nullable Path dataDir) {
    this.env = env;
    files = new NodeIdentityFiles(context.owner(), dataDir);
    logins =
        new RefusedLogins(
            env.clock(),
            credential -> fingerprint(keys.current(), credential),
            (fingerprint, reason) -> {
              var event = new LoginAttempted(env.node(), fingerprint, reason);
              context.runOnContext(_ -> env.bus().publish(OriginContract.LOGIN_ATTEMPTED, event));
            });
  }

  /// The hash is keyed, so that a password cannot be guessed from it.
  private static String fingerprint(ClusterKey key, String credential) {
    return HexFormat.of()
        .formatHex(key.mac(ClusterKey.Purpose.LOGIN, credential.getBytes(StandardCharsets.UTF_8)));
  }

  /// Never fails. Call before the first driver is opened.
  public Future<RefusedLogins> start() {
    env.bus().subscribe(OriginContract.LOGIN_ATTEMPTED, this::onLoginAttempted);
    return files
        .readRefusedLogins()
        .map(text -> text.map(json -> JsonCodec.decode(json, Saved.class)))
        .onSuccess(saved -> saved.map(Saved::refusals).ifPresent(logins::restore))
        .onFailure(cause -> LOG.warn("Ignoring the unreadable list of refused logins", cause))
        .transform(_ -> Future.succeededFuture(logins));
  }

  private void onLoginAttempted(LoginAttempted event) {
    if (!event.node().equals(env.node())) {
      logins.record(event.fingerprint(), event.refusal());
    }
    lastSave =
        lastSave.transform(
            _ -> files.writeRefusedLogins(JsonCodec.encodeToString(new Saved(logins.snapshot()))));
  }
}
