package io.kintsugi.metadata.access;

import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.BrowserSession;
import io.kintsugi.contract.access.AccessContract.BrowserSessionRef;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.access.AccessContract.FindToken;
import io.kintsugi.contract.access.AccessContract.OpenBrowserSession;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/// Resolves browser sessions and ends them.
///
/// The database lists the sessions that have ended, not those that are open, so that an operator
/// can sign in while it is down. A session of a token that works during such an outage is checked
/// against the last copy of that list.
final class BrowserSessionHandler {
  private static final long OUTAGE_LOOKUP_SECONDS = 1;
  private static final int MAX_COPIED_SESSIONS = 10_000;

  private final MessageBus bus;
  private final FeatureDatabase db;
  private final BrowserSessionCodec codec;
  private final CredentialResolver resolver;
  private final LoginResolver logins;
  private Set<String> endedCopy = Set.of();

  BrowserSessionHandler(
      MessageBus bus,
      FeatureDatabase db,
      BrowserSessionCodec codec,
      CredentialResolver resolver,
      LoginResolver logins) {
    this.bus = bus;
    this.db = db;
    this.codec = codec;
    this.resolver = resolver;
    this.logins = logins;
  }

  Future<BrowserSession> open(OpenBrowserSession request) {
    return resolver
        .stampFor(new FindToken(request.tokenSha256()))
        .map(stamp -> codec.issue(request, stamp));
  }

  Future<Principal> find(BrowserSessionRef session) {
    var content = codec.open(session);
    var subject = content.subject();
    var token = new FindToken(content.tokenSha256());
    var ended =
        db.query("SELECT FROM ended_session WHERE id = $1", session.sessionId())
            .map(rows -> rows.size() > 0);
    if (resolver.worksWithoutDatabase(token)) {
      ended =
          ended
              .timeout(OUTAGE_LOOKUP_SECONDS, TimeUnit.SECONDS)
              .otherwise(_ -> endedCopy.contains(session.sessionId()));
    }
    return ended.compose(hasEnded -> {
      if (hasEnded) {
        throw ended();
      }
      return subject == null
          ? resolver.findOpener(token, content.revocationStamp())
          : logins.find(subject);
    });
  }

  static KintsugiException ended() {
    return KintsugiException.of(FailureCode.AUTH_ERROR, "The session has ended. Sign in again.");
  }

  Future<EmptyResponse> end(BrowserSessionRef session) {
    Instant expires;
    try {
      expires = codec.open(session).expires();
    } catch (KintsugiException _) {
      return Future.succeededFuture(new EmptyResponse());
    }
    return new JournaledWriter(bus).write(() -> insertEnded(session, expires));
  }

  private Future<EmptyResponse> insertEnded(BrowserSessionRef session, Instant expires) {
    return db.query(
            "INSERT INTO ended_session (id, expires) VALUES ($1, $2) ON CONFLICT DO NOTHING",
            session.sessionId(),
            expires.atOffset(ZoneOffset.UTC))
        .compose(rows -> {
          // Repeating the call, which has no rate limit, must not keep emptying the caches.
          if (rows.rowCount() == 0) {
            return Future.succeededFuture();
          }
          bus.publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
          return copyEnded();
        })
        .map(new EmptyResponse());
  }

  /// Updates the copy that is used during an outage of the database.
  Future<Void> copyEnded() {
    return db.query(
            "SELECT id FROM ended_session ORDER BY expires DESC LIMIT " + MAX_COPIED_SESSIONS)
        .onSuccess(rows ->
            endedCopy = rows.stream().map(row -> row.getString(0)).collect(Collectors.toSet()))
        .mapEmpty();
  }

  Future<?> removeExpiredBefore(Instant cutoff) {
    return db.query(
        "DELETE FROM ended_session WHERE expires < $1", cutoff.atOffset(ZoneOffset.UTC));
  }
}
