package io.kintsugi.common.config;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/// Describes the commands that the launcher passes to the server's entry point, so that the client
/// can include them in its help and completion.
public final class NodeCommands {
  public static final String CONFIG_CHECK = "config check";
  public static final String OFFLINE_OPTION = "--offline";

  private NodeCommands() {}

  /// Returns the description of each command.
  public static Map<String, String> descriptions() {
    var descriptions = new LinkedHashMap<String, String>();
    descriptions.put("dev", "Runs a development node with an embedded database.");
    descriptions.put("serve", "Runs a production node with TLS and access control.");
    descriptions.put("recover", "Restores a lost node from its disks and the cluster key.");
    descriptions.put(
        CONFIG_CHECK, "Tests the settings, database and peers of serve; changes nothing.");
    descriptions.put("certs", "Issues the certificates of cluster nodes.");
    descriptions.put(
        "class-cache", "Creates the caches that speed up starts; add node or cli for only one.");
    descriptions.put("control", "Runs a standalone analytics control process.");
    descriptions.put("worker", "Runs a standalone analytics worker.");
    descriptions.put(
        "server",
        "Runs serve from MinIO's command line and variables; see kintsugi server --help.");
    return Collections.unmodifiableMap(descriptions);
  }

  /// Returns a parser for one of the commands in [#descriptions].
  public static CommandLine parser(String name) {
    Object options =
        switch (name) {
          case "dev" -> new NodeOptions();
          case "serve", CONFIG_CHECK -> new ServeOptions();
          case "recover" -> new RecoverOptions();
          case "certs" -> new CertsCommand();
          case "control", "worker" -> new AnalyticsOptions();
          case "server", "class-cache" -> CommandSpec.create(); // The launcher reads the arguments.
          default -> throw new IllegalArgumentException("Unknown command " + name);
        };
    var parser = new CommandLine(options).setCommandName("kintsugi " + name);
    parser.getCommandSpec().usageMessage().description(descriptions().get(name));
    if (name.equals(CONFIG_CHECK)) {
      parser
          .getCommandSpec()
          .addOption(
              OptionSpec.builder(OFFLINE_OPTION)
                  .description("Checks only the settings and local files, and opens no connection.")
                  .build());
    }
    return parser;
  }
}
