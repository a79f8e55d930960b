package io.kintsugi.common.sql;

import static java.util.Objects.requireNonNull;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.net.ConnectException;
import java.sql.SQLException;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds the primary among the hosts of a URI, which the Vert.x client cannot do itself. Promoting
/// a standby and stopping the old primary are left to the database's operator.
///
/// A search asks the last known primary first. It then asks all hosts every second, so that a
/// silent host does not delay the discovery of its successor. Concurrent callers share one search.
final class PrimaryLocator {
  /// Returns the start time of the server, which identifies it, or null on a standby.
  static final String IDENTIFY_PRIMARY =
      "SELECT CASE WHEN NOT pg_is_in_recovery()"
          + " THEN extract(epoch FROM pg_postmaster_start_time())::text END";

  private static final Logger LOG = LoggerFactory.getLogger(PrimaryLocator.class);
  private static final int PROBE_TIMEOUT_SECONDS = 5;
  private static final long PROBE_INTERVAL_MILLIS = 1_000;

  /// @param instanceId the result of [#IDENTIFY_PRIMARY]
  record Primary(PgConnectionConfig address, String instanceId) {}

  private final Vertx vertx;
  private final List<PgConnectionConfig> servers;
  private volatile PgConnectionConfig lastPrimary;
  private @Nullable Future<Primary> search;

  PrimaryLocator(Vertx vertx, PgConnectionConfig address) {
    this.vertx = vertx;
    servers = address.servers();
    lastPrimary = servers.getFirst();
  }

  /// Fails with a [ConnectException] if no host accepts writes.
  synchronized Future<Primary> locate() {
    if (search == null || search.isComplete()) {
      search = new Search().start();
    }
    return search;
  }

  PgConnectionConfig lastPrimary() {
    return lastPrimary;
  }

  /// Makes the next search begin with this host, instead of waiting for one that may have vanished.
  void prefer(String host) {
    servers.stream()
        .filter(server -> server.hostList().equals(host))
        .forEach(server -> lastPrimary = server);
  }

  /// Ends when a host answers as the primary, or when every host has failed to at least once.
  private final class Search {
    private final Promise<Primary> result = Promise.promise();
    private final Set<PgConnectionConfig> probing = new HashSet<>();
    private final Set<PgConnectionConfig> undecided = new HashSet<>(servers);

    Future<Primary> start() {
      probe(lastPrimary);
      long timer = vertx.setPeriodic(PROBE_INTERVAL_MILLIS, _ -> servers.forEach(this::probe));
      return result.future().andThen(_ -> vertx.cancelTimer(timer));
    }

    private synchronized void probe(PgConnectionConfig server) {
      if (probing.add(server)) {
        vertx
            .executeBlocking(() -> Optional.ofNullable(identifyPrimary(server)), false)
            .otherwise(Optional.empty())
            .onSuccess(instanceId ->
                requireNonNull(instanceId)
                    .ifPresentOrElse(id -> onPrimary(server, id), () -> onNoPrimary(server)));
      }
    }

    private void onPrimary(PgConnectionConfig server, String instanceId) {
      if (!result.future().isComplete() && !server.equals(lastPrimary)) {
        LOG.info("Database primary found address={}", server);
        lastPrimary = server;
      }
      result.tryComplete(new Primary(server, instanceId));
    }

    private void onNoPrimary(PgConnectionConfig server) {
      if (ruleOut(server)) {
        result.tryFail(
            new ConnectException("None of the database hosts is a reachable primary: " + servers));
      }
    }

    /// Moves on to the hosts that have not answered yet, and returns whether there is none.
    private synchronized boolean ruleOut(PgConnectionConfig server) {
      probing.remove(server);
      undecided.remove(server);
      if (!result.future().isComplete()) {
        List.copyOf(undecided).forEach(this::probe);
      }
      return undecided.isEmpty();
    }
  }

  private static @Nullable String identifyPrimary(PgConnectionConfig server) {
    try (var connection = server.connect(PROBE_TIMEOUT_SECONDS);
        var statement = connection.createStatement();
        var rows = statement.executeQuery(IDENTIFY_PRIMARY)) {
      return rows.next() ? rows.getString(1) : null;
    } catch (SQLException e) {
      LOG.debug("Database host does not respond address={}", server, e);
      return null;
    }
  }
}
