package io.kintsugi.heal.queue;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.WriteId;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HexFormat;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Maintains the heal service's write session, which owns its task claims and the names of the
/// shards it writes.
public final class HealWriteSession {
  private static final Logger LOG = LoggerFactory.getLogger(HealWriteSession.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  private static final int RENEWALS_PER_LEASE = 3;

  private final RuntimeEnvironment env;
  private final String instanceId;
  private final Runnable onChanged;
  private final TreeSet<Long> inUse = new TreeSet<>();
  private @Nullable String id;

  private @Nullable String lastError;

  /// Not reset for a new session, so a repair still running under a lost one cannot reuse a name.
  private long counter;

  private boolean closed;

  /// @param onChanged called when a session is opened or lost
  public HealWriteSession(RuntimeEnvironment env, String instanceId, Runnable onChanged) {
    this.env = env;
    this.instanceId = instanceId;
    this.onChanged = onChanged;
  }

  /// Returns the session id, or null if no session is open.
  public @Nullable String id() {
    return id;
  }

  /// Returns why no session could be opened, or null.
  public @Nullable String lastError() {
    return id == null ? lastError : null;
  }

  /// Opens a session, retrying until it succeeds.
  public void open() {
    if (closed) {
      return;
    }
    env.bus()
        .request(CatalogContract.OPEN_SESSION, new OpenSession(env.node() + "/heal", instanceId))
        .onSuccess(this::onOpened)
        .onFailure(cause -> {
          lastError = "cannot open a write session: " + KintsugiException.from(cause).text();
          LOG.info(
              "Failed to open write session, retrying error={}",
              KintsugiException.from(cause).text());
          env.after(RETRY_DELAY, this::open);
        });
  }

  private void onOpened(Session session) {
    id = session.sessionId();
    scheduleRenewal(session);
    onChanged.run();
  }

  private void scheduleRenewal(Session session) {
    env.after(Duration.ofMillis(session.leaseMillis() / RENEWALS_PER_LEASE), () -> renew(session));
  }

  private void renew(Session session) {
    if (closed || !session.sessionId().equals(id)) {
      return;
    }
    // No attempt below the lowest counter in use will ever be committed.
    long lowWater = inUse.isEmpty() ? counter + 1 : inUse.first();
    env.bus()
        .request(CatalogContract.RENEW_SESSION, new RenewSession(session.sessionId(), lowWater))
        .onSuccess(_ -> scheduleRenewal(session))
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          if (failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.NOT_FOUND)) {
            onSessionLost(session.sessionId());
          } else {
            env.after(RETRY_DELAY, () -> renew(session));
          }
        });
  }

  /// Replaces a session that the catalog has closed.
  public void onSessionLost(String sessionId) {
    if (sessionId.equals(id)) {
      LOG.warn("Write session lost session={}", sessionId);
      id = null;
      onChanged.run();
      open();
    }
  }

  /// Allocates an attempt id. The caller must [#release] it after committing or abandoning the
  /// write.
  public String nextAttemptId(String session) {
    long number = ++counter;
    inUse.add(number);
    return new WriteId(HexFormat.fromHexDigitsToLong(session), number).toString();
  }

  public void release(String attemptId) {
    inUse.remove(WriteId.parse(attemptId).counter());
  }

  public Future<Void> close() {
    closed = true;
    var sessionId = id;
    id = null;
    return sessionId == null
        ? Future.succeededFuture()
        : env.bus()
            .request(CatalogContract.CLOSE_SESSION, new CloseSession(sessionId))
            .<Void>mapEmpty()
            .otherwiseEmpty();
  }
}
