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
  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);

  private static final int RENEWALS = 3;

  private final RuntimeEnvironment env;
  private final String life;
  private final Runnable changed;
  private final TreeSet<Long> inUse = new TreeSet<>();
  private @Nullable String id;

  private @Nullable String trouble;

  /// Not reset for a new session, so a repair still running under a lost one cannot reuse a name.
  private long counter;

  private boolean closed;

  /// @param onChanged called when a session is opened or lost
  public HealWriteSession(RuntimeEnvironment env, String life, Runnable changed) {
    this.env = env;
    this.life = life;
    this.changed = changed;
  }

  /// Returns the session id, or null if no session is open.
  public @Nullable String id() {
    return id;
  }

  /// Returns why no session could be opened, or null.
  public @Nullable String trouble() {
    return id == null ? trouble : null;
  }

  /// Opens a session, retrying until it succeeds.
  public void open() {
    if (closed) {
      return;
    }
    env.bus()
        .request(CatalogContract.OPEN_SESSION, new OpenSession(env.node() + "/heal", life))
        .onSuccess(this::opened)
        .onFailure(cause -> {
          trouble = "cannot open a write session: " + KintsugiException.from(cause).text();
          LOG.info("Failed to open write session, retrying error={}", KintsugiException.from(cause).text());
          env.after(TRY_AGAIN, this::open);
        });
  }

  private void opened(Session session) {
    id = session.sessionId();
    renewLater(session);
    changed.run();
  }

  private void renewLater(Session session) {
    env.after(Duration.ofMillis(session.leaseMillis() / RENEWALS), () -> renew(session));
  }

  private void renew(Session session) {
    if (closed || !session.sessionId().equals(id)) {
      return;
    }
    // No attempt below the lowest counter in use will ever be committed.
    long lowWater = inUse.isEmpty() ? counter + 1 : inUse.first();
    env.bus()
        .request(CatalogContract.RENEW_SESSION, new RenewSession(session.sessionId(), lowWater))
        .onSuccess(_ -> renewLater(session))
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          if (failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.NOT_FOUND)) {
            lost(session.sessionId());
          } else {
            env.after(TRY_AGAIN, () -> renew(session));
          }
        });
  }

  /// Replaces a session that the catalog has closed.
  public void lost(String sessionId) {
    if (sessionId.equals(id)) {
      LOG.warn("Write session lost session={}", sessionId);
      id = null;
      changed.run();
      open();
    }
  }

  /// Allocates an attempt id. The caller must [#release] it after committing or abandoning the
  /// write.
  public String nextAttempt(String session) {
    long number = ++counter;
    inUse.add(number);
    return new WriteId(HexFormat.fromHexDigitsToLong(session), number).toString();
  }

  public void release(String attemptId) {
    inUse.remove(WriteId.parse(attemptId).counter());
  }

  public Future<Void> close() {
    closed = true;
    var open = id;
    id = null;
    return open == null
        ? Future.succeededFuture()
        : env.bus()
            .request(CatalogContract.CLOSE_SESSION, new CloseSession(open))
            .<Void>mapEmpty()
            .otherwiseEmpty();
  }
}
