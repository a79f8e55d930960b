package io.kintsugi.common.config;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/// `kintsugi certs`: issues the certificates of cluster nodes. It needs no running node.
@Command(
    footer =
        "%nCluster nodes authenticate each other with these certificates. Run the command again"
            + " with the same directory to add or renew nodes.")
public final class CertsCommand implements Callable<Integer> {
  @Parameters(
      index = "0",
      paramLabel = "DIRECTORY",
      description = "Holds the certificate authority, which is created on first use.")
  private Path directory = Path.of("");

  @Parameters(index = "1..*", arity = "1..*", paramLabel = "NODE", description = "Node names.")
  private List<String> nodes = new ArrayList<>();

  @Option(
      names = {"-h", "--help"},
      usageHelp = true,
      description = "Shows this help.")
  boolean help;

  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() {
    try {
      ClusterCertificates.issue(directory, nodes);
    } catch (StartupException e) {
      spec.commandLine().getErr().println("kintsugi: " + e.getMessage());
      return 1;
    }
    for (var node : nodes) {
      spec.commandLine()
          .getOut()
          .println(node + ": copy " + directory.resolve(node) + " to it for --cluster-certs");
    }
    spec.commandLine()
        .getOut()
        .println(
            "Keep " + directory.resolve("ca.key") + " private; it is needed only to add nodes.");
    return 0;
  }
}
