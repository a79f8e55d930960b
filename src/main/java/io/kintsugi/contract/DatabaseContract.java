package io.kintsugi.contract;

import io.kintsugi.core.bus.Topic;

/// Events between the verticles of one node that hold PostgreSQL connections.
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

  private DatabaseContract() {}
}
