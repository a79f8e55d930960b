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

/// The healer's right to write: it owns the names of all it writes, and its claims.
public final class HealWriteSession {
  private static final Logger LOG = LoggerFactory.getLogger(HealWriteSession.class);
  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);

  /// A lease is renewed so many times in its life.
  private static final int RENEWALS = 3;

  private final RuntimeEnvironment env;
  private final String life;
  private final Runnable changed;
  private final TreeSet<Long> inUse = new TreeSet<>();
  private @Nullable String id;

  /// Why there is none.
  private @Nullable String trouble;

  /// Never steps back, not even for a new session: a repair under a lost one makes no name twice.
  private long counter;

  private boolean closed;

  /// @param life of this process
  /// @param changed called when a session was opened or lost
  public HealWriteSession(RuntimeEnvironment env, String life, Runnable changed) {
    this.env = env;
    this.life = life;
    this.changed = changed;
  }

  /// The session's id; null while there is none.
  public @Nullable String id() {
    return id;
  }

  /// Why nothing can be written now, and so nothing healed; null if it can.
  public @Nullable String trouble() {
    return id == null ? trouble : null;
  }

  /// Opens a session, however often it has to be tried.
  public void open() {
    if (closed) {
      return;
    }
    env.bus()
        .request(CatalogContract.OPEN_SESSION, new OpenSession(env.node() + "/heal", life))
        .onSuccess(this::opened)
        .onFailure(cause -> {
          trouble = "no right to write: " + KintsugiException.from(cause).text();
          LOG.info("no write session yet: {}", KintsugiException.from(cause).text());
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
    // Nothing below the least counter in use will ever be asked for again.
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

  /// A session that somebody else has closed: nothing of it will be committed any more.
  public void lost(String sessionId) {
    if (sessionId.equals(id)) {
      LOG.warn("session={} lost", sessionId);
      id = null;
      changed.run();
      open();
    }
  }

  /// A fresh attempt id of this session; to be released when nothing is asked for it any more.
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
