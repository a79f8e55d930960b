package io.kintsugi.tool.cli.command.access;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi system audit`: lists administrative changes and failed logins.
@Command(
    name = "audit",
    description = "Lists administrative changes and failed logins, newest first.")
public final class AuditCommand extends Subcommand implements Callable<Integer> {
  @Option(names = "--kind", paramLabel = "KIND", description = "changes or failed-logins.")
  private @Nullable String kind;

  @Option(names = "--user", paramLabel = "NAME", description = "Only this user's calls.")
  private @Nullable String user;

  @Option(names = "--search", paramLabel = "TEXT", description = "Only entries with this text.")
  private @Nullable String search;

  @Option(names = "--period", paramLabel = "DURATION", description = "Such as 24h.")
  private @Nullable String period;

  @Option(names = "--limit", paramLabel = "N", description = "Up to 1000; default 100.")
  private @Nullable Integer limit;

  @Option(names = "--after", paramLabel = "CURSOR", description = "Continues a listing.")
  private @Nullable Long after;

  @Override
  public Integer call() {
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
        TextTable.of(data.path("entries"))
            .column("TIME", "time")
            .column("USER", "user")
            .column("CREDENTIAL", "credential")
            .column("CLIENT", "client")
            .column("ACTION", "action")
            .column("OUTCOME", entry -> entry.path("outcome").asText("unknown"))
            .column("TARGET", "target");
    return printResult(
        data,
        () -> {
          table.print(out(), "");
          if (data.hasNonNull("next_after")) {
            err().println("Older entries: system audit --after " + data.path("next_after"));
          }
        });
  }
}
