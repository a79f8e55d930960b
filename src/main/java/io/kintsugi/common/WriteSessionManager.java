package io.kintsugi.common;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds one write session open, and opens another when it is lost. The first of a process life
/// ends those of the earlier ones: nothing that they left behind can be committed any more.
public final class WriteSessionManager {
  private static final Logger LOG = LoggerFactory.getLogger(WriteSessionManager.class);
  private static final long OPEN_TIMEOUT_MILLIS = 10_000;
  private static final long CLOSE_TIMEOUT_MILLIS = 2_000;

  private final RuntimeEnvironment env;
  private final String holder;
  private @Nullable WriteSession current;
  private @Nullable Future<WriteSession> opening;

  /// @param holder the feature that writes, for people
  public WriteSessionManager(RuntimeEnvironment env, String holder) {
    this.env = env;
    this.holder = env.node() + "/" + holder;
  }

  /// The session to write under; opened if there is none.
  public Future<WriteSession> take() {
    var session = current;
    if (session != null && session.isGood(env.nanos())) {
      return Future.succeededFuture(session);
    }
    current = null;
    var pending = opening;
    if (pending == null) {
      pending = open();
      opening = pending;
      pending.onComplete(_ -> opening = null);
    }
    return pending;
  }

  private Future<WriteSession> open() {
    long askedNanos = env.nanos();
    return env.bus()
        .request(
            CatalogContract.OPEN_SESSION,
            new OpenSession(holder, env.processId()),
            OPEN_TIMEOUT_MILLIS)
        .map(response -> {
          var session = new WriteSession(response, askedNanos);
          LOG.info(
              "write-session={} opened leaseMillis={}",
              session.sessionId(),
              response.leaseMillis());
          current = session;
          keep(session);
          return session;
        });
  }

  private void keep(WriteSession session) {
    env.after(Duration.ofMillis(session.leaseMillis() / 3), () -> renew(session));
  }

  private void renew(WriteSession session) {
    long askedNanos = env.nanos();
    if (!session.isGood(askedNanos)) {
      lose(session, "its lease ran out");
      return;
    }
    if (session != current && session.isIdle()) {
      // Retired and done: its lease may end, and the catalog then closes it.
      return;
    }
    env.bus()
        .request(
            CatalogContract.RENEW_SESSION,
            new RenewSession(session.sessionId(), session.lowWater()),
            session.leaseMillis() / 3)
        .onSuccess(_ -> {
          session.renewed(askedNanos);
          keep(session);
        })
        .onFailure(cause -> refused(session, KintsugiException.from(cause)));
  }

  private void refused(WriteSession session, KintsugiException failure) {
    if (failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.NOT_FOUND)) {
      lose(session, failure.text());
    } else {
      keep(session);
    }
  }

  /// From now on nothing is written under it.
  public void lose(WriteSession session, String reason) {
    session.lose();
    if (session == current) {
      current = null;
    }
    LOG.warn("write-session={} lost reason=\"{}\"", session.sessionId(), reason);
  }

  /// Nothing new is written under it, because the outcome of a commit stays unknown and holds its
  /// low water; what was begun under it goes on.
  public void retire(WriteSession session) {
    if (session == current) {
      current = null;
    }
  }

  /// Closes the session: a commit that is still on its way is refused from then on.
  public Future<Void> close() {
    var session = current;
    current = null;
    if (session == null) {
      return Future.succeededFuture();
    }
    session.lose();
    return env.bus()
        .request(
            CatalogContract.CLOSE_SESSION,
            new CloseSession(session.sessionId()),
            CLOSE_TIMEOUT_MILLIS)
        .onFailure(cause ->
            LOG.atInfo()
                .addKeyValue("code", KintsugiException.from(cause).code())
                .log(
                    "write-session={} left to its lease: {}",
                    session.sessionId(),
                    KintsugiException.from(cause).text()))
        .otherwiseEmpty()
        .mapEmpty();
  }
}
