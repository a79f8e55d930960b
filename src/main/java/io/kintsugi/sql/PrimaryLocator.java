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
  private static final Logger LOG = LoggerFactory.getLogger(PrimaryLocator.class);

  private final Vertx vertx;
  private final List<PgConnectionConfig> servers;
  private volatile PgConnectionConfig lastPrimary;
  private @Nullable Future<PgConnectionConfig> search;

  PrimaryLocator(Vertx vertx, PgConnectionConfig address) {
    this.vertx = vertx;
    servers = address.servers();
    lastPrimary = servers.getFirst();
  }

  /// Fails with a [ConnectException] if no host accepts writes.
  synchronized Future<PgConnectionConfig> locate() {
    if (search == null || search.isComplete()) {
      search = vertx.executeBlocking(this::probeServers, false).map(found -> requireNonNull(found));
    }
    return search;
  }

  private PgConnectionConfig probeServers() throws ConnectException {
    var candidates = new ArrayList<>(servers);
    candidates.remove(lastPrimary);
    candidates.addFirst(lastPrimary);
    for (var server : candidates) {
      if (isPrimary(server)) {
        if (!server.equals(lastPrimary)) {
          LOG.info("Database primary found address={}", server);
          lastPrimary = server;
        }
        return server;
      }
    }
    throw new ConnectException("None of the database hosts is a reachable primary: " + servers);
  }

  private static boolean isPrimary(PgConnectionConfig server) {
    try (var connection = server.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery("SELECT pg_is_in_recovery()")) {
      return rows.next() && !rows.getBoolean(1);
    } catch (SQLException e) {
      LOG.debug("Database host does not respond address={}", server, e);
      return false;
    }
  }
}
