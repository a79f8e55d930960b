package io.kintsugi.gateway.web.connection;

import static io.kintsugi.core.Arguments.require;

import java.util.List;

/// The addresses and limits of a gateway's listener.
///
/// @param port 0 for any free port
/// @param requestMemoryBytes the memory for request heads and buffered bodies
/// @param idleMillis how long the gateway waits for an inactive client
public record ListenerSettings(
    List<String> hosts,
    int port,
    List<String> trustedProxies,
    int maxConnections,
    long requestMemoryBytes,
    long idleMillis) {
  public ListenerSettings {
    require(
        port >= 0 && port <= 65_535 && idleMillis >= 1,
        "port must be 0 to 65535, and idleMillis positive");
  }
}
