package io.kintsugi.contract.node;

import io.kintsugi.contract.metadata.JournalContract.StartRebuild;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Event-bus API for the database itself: replication, failovers, damage and the replacement of the
/// embedded one.
public final class DatabaseContract {
  /// Lets the other verticles close their connections to a replaced primary without waiting for a
  /// statement to hang. If the event is lost, each of them detects the failover itself.
  public static final Topic<PrimaryFound> PRIMARY_FOUND =
      new Topic<>("database.event.primary-found.v1", PrimaryFound.class).local();

  /// A server other than the last one has answered as the primary.
  ///
  /// @param database the configured address, without its password
  /// @param host the host and port of the primary
  /// @param instanceId identifies the server process
  public record PrimaryFound(String database, String host, String instanceId) {}

  /// Describes the database as this node saw it within the last few seconds. It responds while the
  /// catalog is fenced, and while the database is unreachable or its commits are blocked.
  public static final RpcMethod<GetDatabaseStatus, DatabaseReport> GET_STATUS =
      new RpcMethod<>(
              "database.call.get-status.v1", GetDatabaseStatus.class, DatabaseReport.class, 6_000)
          .local();

  public record GetDatabaseStatus() {}

  /// Has no status if the database is the embedded one, which is never replicated.
  ///
  /// @param pendingCheck describes a check for damage that the start has not waited for
  public record DatabaseReport(@Nullable DatabaseStatus status, @Nullable String pendingCheck) {}

  /// Whether an acknowledged commit survives the loss of the primary.
  public enum CommitMode implements LabeledEnum {
    SYNCHRONOUS,
    ASYNCHRONOUS,
    /// Commits wait for a standby that does not confirm them.
    BLOCKED,
    UNKNOWN
  }

  public enum HostRole implements LabeledEnum {
    PRIMARY,
    STANDBY,
    UNREACHABLE
  }

  /// The state of an external database.
  ///
  /// @param reason why commits are not known to be synchronous, or null if they are
  /// @param hosts the hosts of the URI
  /// @param replication null unless exactly one primary has answered
  public record DatabaseStatus(
      CommitMode commits,
      @Nullable String reason,
      List<DatabaseHost> hosts,
      @Nullable Replication replication) {
    public DatabaseStatus {
      hosts = List.copyOf(hosts);
    }
  }

  /// A host of the URI, with the reason if it is unreachable.
  public record DatabaseHost(String address, HostRole role, @Nullable String problem) {}

  /// What the primary reports to a session of this node.
  ///
  /// @param waitingCommits the commits that have waited several seconds for a standby
  /// @param missingStandbys the standbys that the URI or a replication slot implies, but that are
  ///   not connected
  public record Replication(
      String synchronousStandbyNames,
      String synchronousCommit,
      boolean fsync,
      int waitingCommits,
      int missingStandbys,
      List<Standby> standbys) {
    public Replication {
      standbys = List.copyOf(standbys);
    }
  }

  /// A row of `pg_stat_replication`. A role without `pg_read_all_stats` sees only the name.
  ///
  /// @param lagBytes how much of the primary's log the standby has not replayed
  public record Standby(
      String applicationName,
      @Nullable String clientAddress,
      @Nullable String state,
      @Nullable String syncState,
      @Nullable Long lagBytes) {}

  /// Published every few seconds on a machine from `cluster init`.
  public static final Topic<DatabaseSpace> SPACE_REPORTED =
      new Topic<>("database.event.space-reported.v1", DatabaseSpace.class).local();

  /// Names the machines whose database disk is full, unless enough others have room.
  public record DatabaseSpace(List<String> fullMachines) {
    public DatabaseSpace {
      fullMachines = List.copyOf(fullMachines);
    }
  }

  /// Published by the component that detects the damage. Fences the catalog.
  public static final Topic<DatabaseDamaged> DAMAGED =
      new Topic<>("database.event.damaged.v1", DatabaseDamaged.class);

  /// Published every second by a single node with an embedded database.
  public static final Topic<RepairStatus> REPAIR_REPORTED =
      new Topic<>("database.event.repair-reported.v1", RepairStatus.class).local();

  /// Asks the node to replace its damaged embedded database, and responds before it does. Fails
  /// with CONFLICT if the request does not overcome what the repair is waiting for.
  public static final RpcMethod<StartRebuild, EmptyResponse> REPLACE =
      new RpcMethod<>("database.call.replace.v1", StartRebuild.class, EmptyResponse.class);

  /// Carries the server's description of the damage.
  public record DatabaseDamaged(String damage) {}

  /// Why a database was replaced. Stored in the data directory.
  public enum RepairCause implements LabeledEnum {
    DAMAGED,
    MISSING,
    /// An older copy, which lacks journaled changes.
    OUTDATED,
    /// Of an older major version of PostgreSQL.
    INCOMPATIBLE
  }

  /// A replacement that has ended with a rebuilt catalog.
  ///
  /// @param directory where the old database is, or null if there was none
  public record CompletedRepair(RepairCause cause, @Nullable String directory, Instant at) {}

  /// The state of the automatic repair.
  ///
  /// @param obstacle what it is waiting for and what the operator can do, or null
  public record RepairStatus(@Nullable String obstacle, List<CompletedRepair> completed) {
    public RepairStatus {
      completed = List.copyOf(completed);
    }
  }

  private DatabaseContract() {}
}
