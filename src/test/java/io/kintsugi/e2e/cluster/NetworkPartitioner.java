package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.CommandRunner;
import java.net.NetworkInterface;
import java.nio.file.Path;

/// Cuts a node off from its peers, but not from the database or its clients. It changes routing
/// rules, and therefore works only in a private network namespace.
final class NetworkPartitioner {
  private final CommandRunner commands;

  NetworkPartitioner(Path workDirectory) throws Exception {
    commands = new CommandRunner(workDirectory);
    assertThat(NetworkInterface.networkInterfaces())
        .as("interfaces of a private network namespace")
        .allMatch(device -> device.getName().equals("lo"));
    // Rules can precede the local routing table only after it has been moved.
    if (!ip("rule list pref 0").isBlank()) {
      ip("rule add pref 100 lookup local");
      ip("rule del pref 0");
    }
  }

  void isolate(int membershipPort) throws Exception {
    ip("rule add " + rule(membershipPort));
    // Established connections keep their route until the cache is flushed.
    ip("route flush cache");
  }

  void reconnect(int membershipPort) throws Exception {
    ip("rule del " + rule(membershipPort));
  }

  private static String rule(int port) {
    return "pref 10 ipproto tcp dport %d-%d blackhole".formatted(port, port + 1);
  }

  private String ip(String arguments) throws Exception {
    return commands.runChecked(("ip " + arguments).split(" ", -1));
  }
}
