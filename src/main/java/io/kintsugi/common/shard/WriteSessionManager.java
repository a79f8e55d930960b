package io.kintsugi.common.shard;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus.Registration;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps one [WriteSession] open, renews its lease and replaces it when it is lost. The first
/// session after a restart closes those of the previous process instance, whose writes can then no
/// longer commit.
public final class WriteSessionManager {
  private static final Logger LOG = LoggerFactory.getLogger(WriteSessionManager.class);
  private static final long OPEN_TIMEOUT_MILLIS = 10_000;
  private static final long CLOSE_TIMEOUT_MILLIS = 2_000;
  private static final long RENEWAL_RETRY_MILLIS = 1_000;

  private final RuntimeEnvironment env;
  private final IdlePacer pacer;
  private final ShardDiscarder discarder;
  private final String holder;
  private final LongSupplier firstCounter;
  private final Consumer<WriteSession> onLost;
  private final Registration fenceSubscription;
  private @Nullable WriteSession current;
  private @Nullable Future<WriteSession> opening;

  /// @param holder the name of the writing feature, which identifies its sessions across restarts
  public WriteSessionManager(RuntimeEnvironment env, String holder) {
    this(env, holder, _ -> {});
  }

  /// @param onLost called, possibly more than once, when a session expires or is invalidated
  public WriteSessionManager(RuntimeEnvironment env, String holder, Consumer<WriteSession> onLost) {
    this(env, holder, () -> WriteId.firstShardCounter(0), onLost);
  }

  /// @param firstCounter the lowest counter of the segments or packs that get their ids from here
  public WriteSessionManager(
      RuntimeEnvironment env,
      String holder,
      LongSupplier firstCounter,
      Consumer<WriteSession> onLost) {
    this.firstCounter = firstCounter;
    this.env = env;
    this.onLost = onLost;
    pacer = new IdlePacer(env);
    discarder = new ShardDiscarder(env);
    this.holder = env.node() + "/" + holder;
    fenceSubscription =
        env.bus().subscribe(CatalogJournalContract.FENCE_CHANGED, this::onFenceChanged);
  }

  /// A rebuild closes all sessions. Without this check, writes would fail until the next renewal.
  private void onFenceChanged(FenceState fence) {
    var session = current;
    if (session != null && fence.isUnfenced()) {
      requestRenewal(session)
          .onFailure(cause -> {
            var failure = KintsugiException.from(cause);
            if (isSessionClosed(failure)) {
              invalidate(session, failure.text());
            }
          });
    }
  }

  /// Returns the current session, opening one if necessary.
  public Future<WriteSession> acquire() {
    var session = current;
    if (session != null && session.isValid(env.nanos())) {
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
    long requestedNanos = env.nanos();
    return env.bus()
        .request(
            CatalogContract.OPEN_SESSION,
            new OpenSession(holder, env.processId()),
            OPEN_TIMEOUT_MILLIS)
        .map(response -> {
          var session = new WriteSession(response, requestedNanos, firstCounter);
          LOG.debug(
              "Write session opened session={} leaseMillis={}",
              session.sessionId(),
              response.leaseMillis());
          current = session;
          scheduleRenewal(session);
          return session;
        });
  }

  private void scheduleRenewal(WriteSession session) {
    var lease = Duration.ofMillis(session.leaseMillis());
    pacer.after(lease.dividedBy(3), lease.dividedBy(2), () -> renew(session));
  }

  private void renew(WriteSession session) {
    long requestedNanos = env.nanos();
    if (!session.isValid(requestedNanos)) {
      invalidate(session, "lease expired");
      return;
    }
    if (session != current && session.isIdle()) {
      // The session is retired and idle. The catalog closes it when its lease expires.
      return;
    }
    requestRenewal(session)
        .onSuccess(_ -> {
          session.extendLease(requestedNanos);
          scheduleRenewal(session);
        })
        .onFailure(cause -> onRenewalFailed(session, KintsugiException.from(cause)));
  }

  private Future<?> requestRenewal(WriteSession session) {
    return env.bus()
        .request(
            CatalogContract.RENEW_SESSION,
            new RenewSession(session.sessionId(), session.lowWaterMark()),
            session.leaseMillis() / 3);
  }

  private static boolean isSessionClosed(KintsugiException failure) {
    return failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.NOT_FOUND);
  }

  private void onRenewalFailed(WriteSession session, KintsugiException failure) {
    if (isSessionClosed(failure)) {
      invalidate(session, failure.text());
    } else {
      long delayMillis = Math.min(RENEWAL_RETRY_MILLIS, session.leaseMillis() / 3);
      env.after(Duration.ofMillis(delayMillis), () -> renew(session));
    }
  }

  /// Stops all writes under the session.
  public void invalidate(WriteSession session, String reason) {
    session.invalidate();
    if (session == current) {
      current = null;
    }
    LOG.warn("Write session lost session={} reason=\"{}\"", session.sessionId(), reason);
    onLost.accept(session);
  }

  /// Stops using the session for new writes, because a commit with an unknown outcome blocks its
  /// low watermark. Writes in progress continue.
  public void retire(WriteSession session) {
    if (session == current) {
      current = null;
    }
  }

  /// Gives up shards of a write that has ended, so that their space is freed. The catalog keeps
  /// those that it refers to.
  ///
  /// The commit of a new segment may still be under way: it has then either happened or never will.
  /// That does not hold for a move of shards, whose outcome must be known.
  public void discard(WriteSession.Reservation reservation, List<WrittenShard> shards) {
    if (!shards.isEmpty()) {
      CrashPoint.WRITE_FAILED.hit();
      discarder.add(reservation, shards);
    }
  }

  /// Closes the current session. The catalog rejects any of its commits that arrive later.
  public Future<Void> close() {
    fenceSubscription.cancel();
    return Future.all(closeCurrent(), discarder.flush(CLOSE_TIMEOUT_MILLIS).otherwiseEmpty())
        .mapEmpty();
  }

  private Future<Void> closeCurrent() {
    var session = current;
    current = null;
    if (session == null) {
      return Future.succeededFuture();
    }
    session.invalidate();
    return env.bus()
        .request(
            CatalogContract.CLOSE_SESSION,
            new CloseSession(session.sessionId()),
            CLOSE_TIMEOUT_MILLIS)
        .onFailure(cause ->
            LOG.atInfo()
                .addKeyValue("code", KintsugiException.from(cause).code())
                .log(
                    "Failed to close write session; its lease will expire session={} error={}",
                    session.sessionId(),
                    KintsugiException.from(cause).text()))
        .otherwiseEmpty()
        .mapEmpty();
  }
}
