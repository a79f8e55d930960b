package io.kintsugi.common.lease;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.LeaseStatus;
import io.kintsugi.contract.catalog.CatalogLeaseContract.ReleaseLease;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HexFormat;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Runs a service on one node at a time. Every node that can run it competes for a named lease in
/// the catalog, and the winner starts the service with a new [LeaseTerm] as its environment.
///
/// In a cluster the term ends as soon as the lease may have expired, measured from before the last
/// successful renewal was sent. A single node has no competitor, so its term outlasts a database
/// outage and ends only if the catalog names another holder. An idle node asks for a longer lease,
/// and returns to the normal one as soon as it is active. Confined to its verticle's context.
public final class SingletonRunner {
  private static final Logger LOG = LoggerFactory.getLogger(SingletonRunner.class);
  private static final int RENEWALS_PER_LEASE = 4;
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final String name;
  private final Function<LeaseTerm, Future<?>> service;
  private final IdlePacer pacer;
  private String holder;
  private Duration activeDelay = RETRY_DELAY;
  private RuntimeEnvironment.@Nullable Timer nextAttempt;
  private @Nullable LeaseTerm term;
  private boolean stopped;

  /// False until the first attempt has ended. A lease that is won later marks a takeover.
  private boolean attempted;

  /// @param service starts the service. If that fails, the lease is released and sought again
  public SingletonRunner(
      RuntimeEnvironment env, String name, Function<LeaseTerm, Future<?>> service) {
    this.env = env;
    this.name = name;
    this.service = service;
    pacer = new IdlePacer(env);
    holder = newHolder(env);
  }

  private static String newHolder(RuntimeEnvironment env) {
    return env.node() + "/" + HexFormat.of().toHexDigits(env.random().nextLong());
  }

  /// Starts competing for the lease. If the first attempt wins it, the result is that of starting
  /// the service; otherwise it succeeds.
  public Future<Void> start() {
    return acquire().andThen(_ -> attempted = true);
  }

  /// Ends the term and releases the lease, so that another node can take over at once.
  public Future<Void> stop() {
    stopped = true;
    pacer.close();
    if (nextAttempt != null) {
      nextAttempt.cancel();
    }
    var current = term;
    if (current != null) {
      current.end();
    }
    return release();
  }

  /// Returns whether this node runs the service.
  public boolean isActive() {
    return term != null && term.isHeld();
  }

  private Future<Void> acquire() {
    long sentNanos = env.nanos();
    var request = new AcquireLease(name, holder, pacer.isIdle() ? true : null);
    return env.bus()
        .request(CatalogLeaseContract.ACQUIRE_LEASE, request)
        .transform(response -> {
          if (stopped) {
            return Future.succeededFuture();
          }
          if (response.succeeded() && request.holder().equals(holder)) {
            return onStatus(request, response.result(), sentNanos);
          }
          LOG.debug("Failed to acquire lease name={}", name, response.cause());
          scheduleAttempt(RETRY_DELAY);
          return Future.succeededFuture();
        });
  }

  private void scheduleAttempt(Duration delay) {
    nextAttempt = env.after(delay, this::acquire);
  }

  private Future<Void> onStatus(AcquireLease request, LeaseStatus status, long sentNanos) {
    var lease = Duration.ofMillis(status.leaseMillis());
    var renewalDelay = lease.dividedBy(RENEWALS_PER_LEASE);
    if (request.idle() == null) {
      activeDelay = renewalDelay;
    }
    if (status.acquired()) {
      // The lease counts from the request, so a late response must not postpone the next one.
      long waitedNanos = Math.min(env.nanos() - sentNanos, activeDelay.toNanos());
      nextAttempt = pacer.after(activeDelay.minusNanos(waitedNanos), renewalDelay, this::acquire);
    } else {
      scheduleAttempt(renewalDelay.compareTo(RETRY_DELAY) < 0 ? renewalDelay : RETRY_DELAY);
    }
    long expiryNanos = sentNanos + lease.toNanos();
    var current = term;
    if (current != null) {
      if (status.acquired() && status.epoch() == current.epoch() && current.isHeld()) {
        current.extendTo(expiryNanos);
        return Future.succeededFuture();
      }
      LOG.warn("Lease lost name={} epoch={} holder={}", name, current.epoch(), status.holder());
      term = null;
      current.end();
    }
    return status.acquired() ? startTerm(status.epoch(), expiryNanos) : Future.succeededFuture();
  }

  private Future<Void> startTerm(long epoch, long expiryNanos) {
    LOG.atLevel(attempted && epoch > 1 ? Level.INFO : Level.DEBUG)
        .log("Lease acquired name={} epoch={}", name, epoch);
    var started = new LeaseTerm(env, name, epoch);
    started.extendTo(expiryNanos);
    term = started;
    return Future.succeededFuture()
        .compose(_ -> service.apply(started).<Void>mapEmpty())
        .compose(_ -> env.bus().registered())
        .onFailure(cause -> {
          if (started.equals(term) && !stopped) {
            LOG.warn(
                "Service failed to start, releasing its lease name={} error={}",
                name,
                KintsugiException.from(cause).text());
            term = null;
            started.end();
            release();
          }
        });
  }

  /// Changes the holder id, so that a delayed release cannot free the lease of a later term.
  private Future<Void> release() {
    var request = new ReleaseLease(name, holder);
    holder = newHolder(env);
    return env.bus()
        .request(CatalogLeaseContract.RELEASE_LEASE, request)
        .<Void>mapEmpty()
        .otherwiseEmpty();
  }
}
