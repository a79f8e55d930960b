package io.kintsugi.tool.cli.command.access;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi audit`: lists administrative changes and failed logins.
@Command(name = "audit", mixinStandardHelpOptions = true, description = "Shows the audit log.")
public final class AuditCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    return list(null, null, null, null, null, null);
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Lists administrative changes and failed logins, newest first (the default).")
  int list(
      @Option(names = "--kind", paramLabel = "KIND", description = "changes or failed-logins.")
          @Nullable String kind,
      @Option(names = "--user", paramLabel = "NAME", description = "Only this user's calls.")
          @Nullable String user,
      @Option(names = "--search", paramLabel = "TEXT", description = "Only entries with this text.")
          @Nullable String search,
      @Option(names = "--period", paramLabel = "DURATION", description = "Such as 24h.")
          @Nullable String period,
      @Option(names = "--limit", paramLabel = "N", description = "Up to 1000; default 100.")
          @Nullable Integer limit,
      @Option(names = "--after", paramLabel = "CURSOR", description = "Continues a listing.")
          @Nullable Long after) {
    var query =
        new QueryString()
            .add("kind", kind)
            .add("user", user)
            .add("search", search)
            .add("period", period)
            .add("limit", limit)
            .add("after", after);
    var data = api().get("/api/v1/audit" + query);
    var table =
        new TextTable("TIME", "USER", "CREDENTIAL", "CLIENT", "ACTION", "OUTCOME", "TARGET");
    for (var entry : data.path("entries")) {
      table.row(
          entry.path("time").asText(),
          entry.path("user").asText(),
          entry.path("credential").asText(),
          entry.path("client").asText(),
          entry.path("action").asText(),
          entry.hasNonNull("outcome") ? entry.path("outcome").asText() : "unknown",
          entry.path("target").asText());
    }
    return root()
        .print(
            data,
            () -> {
              table.print(out(), "");
              if (data.hasNonNull("next_after")) {
                err().println("Older entries: audit list --after " + data.path("next_after"));
              }
            });
  }
}
