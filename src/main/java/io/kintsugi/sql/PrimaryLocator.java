package io.kintsugi.sql;

import static java.util.Objects.requireNonNull;

import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.net.ConnectException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds the primary among the hosts of a URI, which the Vert.x client cannot do itself. It asks
/// the last known primary first, and concurrent callers share one search. Promoting a standby and
/// stopping the old primary are left to the database's operator.
final class PrimaryLocator {
  /// Returns the start time of the server, which identifies it, or null on a standby.
  static final String IDENTIFY_PRIMARY =
      "SELECT CASE WHEN NOT pg_is_in_recovery()"
          + " THEN extract(epoch FROM pg_postmaster_start_time())::text END";

  private static final Logger LOG = LoggerFactory.getLogger(PrimaryLocator.class);
  private static final int PROBE_TIMEOUT_SECONDS = 5;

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
      search = vertx.executeBlocking(this::probeServers, false).map(found -> requireNonNull(found));
    }
    return search;
  }

  String lastPrimaryHost() {
    return lastPrimary.hostList();
  }

  /// Makes the next search begin with this host, instead of waiting for one that may have vanished.
  void prefer(String host) {
    servers.stream()
        .filter(server -> server.hostList().equals(host))
        .forEach(server -> lastPrimary = server);
  }

  private Primary probeServers() throws ConnectException {
    var candidates = new ArrayList<>(servers);
    candidates.remove(lastPrimary);
    candidates.addFirst(lastPrimary);
    for (var server : candidates) {
      var instanceId = identifyPrimary(server);
      if (instanceId != null) {
        if (!server.equals(lastPrimary)) {
          LOG.info("Database primary found address={}", server);
          lastPrimary = server;
        }
        return new Primary(server, instanceId);
      }
    }
    throw new ConnectException("None of the database hosts is a reachable primary: " + servers);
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
