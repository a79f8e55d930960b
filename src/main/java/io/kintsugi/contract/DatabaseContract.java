package io.kintsugi.contract;

import io.kintsugi.contract.JournalContract.StartRebuild;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Event-bus API for the database itself: failovers, damage and the replacement of the embedded
/// one.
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

  /// Published by whoever meets the damage. Fences the catalog.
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
