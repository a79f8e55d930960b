package io.kintsugi.common.sql;

import io.kintsugi.common.config.CheckFinding;
import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.DatabaseHost;
import io.kintsugi.contract.node.DatabaseContract.DatabaseStatus;
import io.kintsugi.contract.node.DatabaseContract.HostRole;
import io.kintsugi.contract.node.DatabaseContract.Replication;
import io.kintsugi.contract.node.DatabaseContract.Standby;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// The roles of all hosts of a URI, and the primary's view of its standbys.
///
/// A survey only reads, and opens its own connections: while commits wait for a standby, they
/// occupy all pooled ones. It asks PostgreSQL itself, so it works under any failover manager.
public final class DatabaseSurvey {
  private static final String DESCRIBE_SERVER =
      "SELECT pg_is_in_recovery(), pg_postmaster_start_time(), clock_timestamp()";

  /// Every role sees the wait events of its own sessions.
  private static final String DESCRIBE_PRIMARY =
      """
      SELECT current_setting('synchronous_standby_names'), current_setting('synchronous_commit'),
             current_setting('fsync')::boolean,
             (SELECT count(*) FROM pg_stat_activity
               WHERE wait_event = 'SyncRep' AND datname = current_database()
                 AND query_start < clock_timestamp() - interval '5 seconds'),
             (SELECT count(*) FROM pg_replication_slots
               WHERE slot_type = 'physical' AND NOT active AND NOT temporary)
      """;

  /// Leaves out base backups and logical subscribers, which cannot be promoted.
  private static final String LIST_STANDBYS =
      """
      SELECT application_name, host(client_addr), state, sync_state,
             (pg_current_wal_lsn() - replay_lsn)::bigint
        FROM pg_stat_replication r
       WHERE state IS DISTINCT FROM 'backup' AND application_name <> 'pg_basebackup'
         AND NOT EXISTS (SELECT FROM pg_replication_slots
                          WHERE active_pid = r.pid AND slot_type = 'logical')
       ORDER BY 1, 2
      """;

  sealed interface Host {
    PgConnectionConfig server();
  }

  /// A host that has answered.
  ///
  /// @param started identifies the server, which the URI may list under several names
  /// @param replication null on a standby
  record Answered(
      PgConnectionConfig server,
      Instant started,
      CheckFinding clock,
      @Nullable Replication replication)
      implements Host {}

  record Failed(PgConnectionConfig server, PgConnectionFailure failure) implements Host {}

  private final List<Host> hosts;

  private DatabaseSurvey(List<Host> hosts) {
    this.hosts = hosts;
  }

  /// Asks all hosts at the same time, on threads of its own, and completes within the timeout.
  public static CompletableFuture<DatabaseSurvey> run(
      PgConnectionConfig address, Duration timeout) {
    var servers = address.servers();
    var probes = servers.stream().map(server -> start(server, servers.size(), timeout)).toList();
    return CompletableFuture.allOf(probes.toArray(CompletableFuture<?>[]::new))
        .thenApply(_ -> new DatabaseSurvey(probes.stream().map(CompletableFuture::join).toList()));
  }

  private static CompletableFuture<Host> start(
      PgConnectionConfig server, int hostCount, Duration timeout) {
    return CompletableFuture.supplyAsync(
            () -> probe(server, hostCount, timeout),
            task -> Thread.ofPlatform().daemon().name("database-survey").start(task))
        .completeOnTimeout(
            new Failed(server, PgConnectionFailure.ofTimeout(server, timeout)),
            timeout.toMillis(),
            TimeUnit.MILLISECONDS);
  }

  private static Host probe(PgConnectionConfig server, int hostCount, Duration timeout) {
    try (var connection = server.connect((int) timeout.toSeconds());
        var statement = connection.createStatement()) {
      var sent = Instant.now();
      var row = statement.executeQuery(DESCRIBE_SERVER);
      row.next();
      var clock =
          CheckFinding.ofClock(
              "database host " + server.hostList(),
              row.getObject(3, OffsetDateTime.class).toInstant(),
              sent,
              Instant.now());
      var started = row.getObject(2, OffsetDateTime.class).toInstant();
      return new Answered(
          server, started, clock, row.getBoolean(1) ? null : readReplication(statement, hostCount));
    } catch (SQLException e) {
      return new Failed(server, PgConnectionFailure.of(server, e));
    }
  }

  /// Patroni drops the slot of a lost member, but its nodes list all hosts. CloudNativePG offers
  /// one host name, but keeps the slots. Either reveals a standby that is gone.
  private static Replication readReplication(Statement statement, int hostCount)
      throws SQLException {
    var standbys = new ArrayList<Standby>();
    var rows = statement.executeQuery(LIST_STANDBYS);
    while (rows.next()) {
      standbys.add(
          new Standby(
              rows.getString(1),
              rows.getString(2),
              rows.getString(3),
              rows.getString(4),
              rows.getObject(5, Long.class)));
    }
    var row = statement.executeQuery(DESCRIBE_PRIMARY);
    row.next();
    return new Replication(
        row.getString(1),
        row.getString(2),
        row.getBoolean(3),
        row.getInt(4),
        Math.max(row.getInt(5), hostCount - 1 - standbys.size()),
        standbys);
  }

  List<Host> hosts() {
    return hosts;
  }

  List<Answered> primaries() {
    return hosts.stream()
        .filter(Answered.class::isInstance)
        .map(Answered.class::cast)
        .filter(host -> host.replication() != null)
        .toList();
  }

  public DatabaseStatus toStatus() {
    var described = hosts.stream().map(DatabaseSurvey::describe).toList();
    var primaries = primaries();
    long count = primaries.stream().map(Answered::started).distinct().count();
    var replication = count == 1 ? primaries.getFirst().replication() : null;
    if (replication == null) {
      var reason = count == 0 ? "no primary is reachable" : "several hosts claim to be the primary";
      return new DatabaseStatus(CommitMode.UNKNOWN, reason, described, null);
    }
    var decision = CommitModeDecision.of(replication, hosts.getFirst().server().user());
    return new DatabaseStatus(decision.mode(), decision.reason(), described, replication);
  }

  private static DatabaseHost describe(Host host) {
    var address = host.server().hostList();
    return switch (host) {
      case Answered answered ->
          new DatabaseHost(
              address, answered.replication() == null ? HostRole.STANDBY : HostRole.PRIMARY, null);
      case Failed failed ->
          new DatabaseHost(address, HostRole.UNREACHABLE, failed.failure().problem());
    };
  }
}
