package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.Subcommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi cluster`: founds a new cluster.
@Command(name = "cluster", mixinStandardHelpOptions = true, description = "Founds a new cluster.")
public final class ClusterCommand extends Subcommand {
  @Command(
      mixinStandardHelpOptions = true,
      description =
          "Founds a new, empty store on the blank disks of the running nodes. Never use it to"
              + " recover an existing store.")
  int found(
      @Option(names = "--force", description = "Founds it although some origins cannot be read.")
          boolean force) {
    var data = api().post("/api/v1/cluster/found", AdminApiClient.object().put("force", force));
    return root()
        .print(
            data,
            () -> {
              out()
                  .printf(
                      data.path("created").asBoolean()
                          ? "Founded store %s.%n"
                          : "Store %s already exists; nothing was changed.%n",
                      data.path("cluster_id").asText());
              printCredentials(data);
            });
  }

  private void printCredentials(JsonNode data) {
    if (data.hasNonNull("token") || data.hasNonNull("access_key")) {
      out().println("administrator credentials, shown only once; store them now:");
    }
    if (data.hasNonNull("token")) {
      out().println("  KINTSUGI_TOKEN=" + data.path("token").asText());
    }
    if (data.hasNonNull("access_key")) {
      out().println("  AWS_ACCESS_KEY_ID=" + data.path("access_key").asText());
      out().println("  AWS_SECRET_ACCESS_KEY=" + data.path("secret_key").asText());
    }
  }
}
