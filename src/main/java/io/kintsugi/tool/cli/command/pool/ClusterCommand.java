package io.kintsugi.tool.cli.command.pool;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.provision.ClusterDirectory;
import io.kintsugi.tool.provision.ClusterPlan;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi cluster`: generates the files of a cluster's machines, founds a new cluster, and runs
/// routine work on one of those machines.
@Command(
    name = "cluster",
    description = "Prepares, founds and maintains the machines of a cluster.")
public final class ClusterCommand extends Subcommand {
  private static final String NEW_CREDENTIALS =
      "create new ones with 'kintsugi tokens add --user admin' and 'kintsugi keys add --user admin"
          + " --grant \"*=owner\"'.";

  private static final Path MACHINE_PROGRAM = Path.of("/etc/kintsugi/bin/machine");

  enum MaintenanceAction {
    START,
    END
  }

  /// The error codes that are unrelated to a lost response.
  private static final Set<String> NOTHING_FOUNDED = Set.of("CONFLICT", "NO_NODE", "TLS", "USAGE");

  @Command(
      description =
          "Writes one directory per machine with its settings, secrets, services and an install"
              + " script. Run it again with the new list to add or replace a machine, or to renew"
              + " the certificates; secrets and options are kept.")
  int init(
      @Parameters(
              paramLabel = "NAME=ADDRESS",
              arity = "1..*",
              description =
                  "Three to nine machines, each with a private IP address or a host name.")
          List<String> machines,
      @Option(
              names = "--output",
              paramLabel = "DIRECTORY",
              defaultValue = "kintsugi-cluster",
              description = "Where to write, default ./${DEFAULT-VALUE}.")
          Path output,
      @Option(
              names = "--disks",
              paramLabel = "[NAME=]DIRECTORIES",
              description =
                  "Comma-separated mount points of every machine, or of the named one. Default:"
                      + " /mnt/a to /mnt/d.")
          @Nullable List<String> disks,
      @Option(
              names = "--tls-names",
              paramLabel = "NAMES",
              split = ",",
              description =
                  "Further host names and addresses under which clients reach the cluster.")
          @Nullable List<String> tlsNames) {
    var home = Path.of(root().environment().getOrDefault("KINTSUGI_HOME", ""));
    var directory = new ClusterDirectory(output, home);
    try {
      var plan =
          ClusterPlan.parse(
              machines, requireNonNullElse(disks, List.of()), tlsNames, directory.readPlan());
      var result = directory.write(plan, Instant.now());
      result.warnings().forEach(warning -> err().println("kintsugi: warning: " + warning));
      var data =
          AdminApiClient.object()
              .put("directory", result.directory().toString())
              .put("created", result.created());
      plan.machines().forEach(machine -> data.withArray("machines").add(machine.name()));
      return printResult(data, () -> result.nextSteps().lines().forEach(out()::println));
    } catch (StartupException e) {
      throw new CliException("USAGE", String.valueOf(e.getMessage()), e);
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "write", output, e);
    }
  }

  @Command(
      description =
          "Founds a new, empty store on the blank disks of the running nodes. Never use it to"
              + " recover an existing store.")
  int found(
      @Option(names = "--force", description = "Founds it although some origins cannot be read.")
          boolean force) {
    var data = requestFounding(force);
    return printResult(
        data,
        () -> {
          out()
              .printf(
                  data.path("created").asBoolean()
                      ? "Founded store %s.%n"
                      : "Store %s already exists.%n",
                  data.path("cluster_id").asText());
          printCredentials(data);
          if (!data.path("created").asBoolean() && !data.hasNonNull("access_key")) {
            println("If its credentials were lost, " + NEW_CREDENTIALS);
          }
        });
  }

  @Command(
      description =
          "Shows whether the cluster survives the loss of a machine, even while no node runs. Run it"
              + " as root on any machine.")
  int status() throws InterruptedException {
    return runOnMachine("status");
  }

  @Command(
      description =
          "Moves the database's primary to the synchronous standby. Run it as root on any machine.")
  int switchover() throws InterruptedException {
    return runOnMachine("switchover");
  }

  @Command(
      description =
          "Stops this machine's node and database if the cluster can spare them, or starts them"
              + " again. Run it as root.")
  int maintenance(
      @Parameters(paramLabel = "start|end") MaintenanceAction action,
      @Option(names = "--force", description = "Stops them even if that stops the cluster.")
          boolean force)
      throws InterruptedException {
    var start = force ? "maintenance start --force" : "maintenance start";
    return runOnMachine(action == MaintenanceAction.START ? start : "maintenance end");
  }

  @Command(
      name = "rebuild-standby",
      description =
          "Replaces this machine's copy of the database with a new one from the primary. Run it as root.")
  int rebuildStandby() throws InterruptedException {
    return runOnMachine("rebuild-standby");
  }

  /// These commands need systemd and must work without a node, so they do not use the REST API.
  private static int runOnMachine(String arguments) throws InterruptedException {
    try {
      return new ProcessBuilder((MACHINE_PROGRAM + " " + arguments).split(" ", -1))
          .inheritIO()
          .start()
          .waitFor();
    } catch (IOException e) {
      throw new CliException(
          "USAGE",
          "Run this command with sudo on a machine that was installed from the files of 'cluster init'.",
          e);
    }
  }

  /// Founding ends the temporary token, so a lost response leaves the operator without any.
  private JsonNode requestFounding(boolean force) {
    var remedy =
        "\nIf the store was founded but you did not get its credentials, restart one node with"
            + " KINTSUGI_ADMIN_TOKEN set to a token of your choice, use it there, and "
            + NEW_CREDENTIALS;
    try {
      var body = AdminApiClient.object().put("force", force);
      return api().post("/api/v1/cluster/found", body);
    } catch (UncheckedIOException e) {
      throw new CliException("FAILED", e.getMessage() + remedy, e);
    } catch (CliException e) {
      throw NOTHING_FOUNDED.contains(e.code())
          ? e
          : new CliException(e.code(), e.getMessage() + remedy, e);
    }
  }

  private void printCredentials(JsonNode data) {
    if (data.hasNonNull("token") || data.hasNonNull("access_key")) {
      println("administrator credentials, shown only once; store them now:");
    }
    if (data.hasNonNull("token")) {
      println("  KINTSUGI_TOKEN=" + data.path("token").asText());
    }
    if (data.hasNonNull("access_key")) {
      println("  AWS_ACCESS_KEY_ID=" + data.path("access_key").asText());
      println("  AWS_SECRET_ACCESS_KEY=" + data.path("secret_key").asText());
    }
  }
}
