package io.kintsugi.tool.cli.command.recovery;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.config.RebuildOptions;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.RebuildPrinter;
import io.kintsugi.tool.cli.support.CliException;
import java.io.PrintStream;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/// `kintsugi rebuild-catalog`: restores the catalog from the journal on the origins and waits for
/// the result.
@Command(
    name = "rebuild-catalog",
    description = {
      "Rebuilds the catalog of a running node from the origins.",
      "Use it after the database was lost or restored from an old backup.",
      "If no node is running, use 'kintsugi recover'."
    })
public final class RebuildCatalogCommand extends Subcommand implements Callable<Integer> {
  private static final long POLL_MILLIS = 300;
  private static final long REPLACEMENT_POLL_MILLIS = 5_000;
  private static final int MAX_REPLACEMENT_POLLS = 360;

  @Mixin private RebuildOptions rebuild = new RebuildOptions();

  @Override
  public Integer call() throws InterruptedException {
    var api = api();
    var options = rebuild.toRequest();
    var request =
        AdminApiClient.object()
            .put("dry_run", options.dryRun())
            .put("accept_gap", options.acceptGap())
            .put("from_empty", options.fromEmpty());
    options.discardJournals().forEach(id -> request.withArrayProperty("discard_journals").add(id));
    var view = api.post("/admin/catalog/rebuild", request);
    if (view.path("rebuild").isNull()) {
      view = awaitNewDatabase(api);
    }
    var printer = new RebuildPrinter(root().err());
    while (view.path("rebuild").path("ended").isNull()) {
      printer.showProgress(view.path("rebuild"));
      Thread.sleep(POLL_MILLIS);
      view = api.get("/admin/catalog");
    }
    printer.showProgress(view.path("rebuild"));
    var result = view;
    printResult(result, () -> print(out(), result));
    boolean done = result.at("/rebuild/phase").asText().equals("done");
    return exitCodeFor(exitCodeFor(done), done && !result.at("/rebuild/gaps").isEmpty());
  }

  private void print(PrintStream out, JsonNode view) {
    RebuildPrinter.printResult(out, view.path("rebuild"));
    if (!rebuild.toRequest().dryRun() && view.at("/rebuild/phase").asText().equals("done")) {
      out.printf("catalog: %s%n", view.path("state").asText());
    }
  }

  /// The node replaces a damaged embedded database before it rebuilds. Meanwhile its API is
  /// unavailable, and does not know the tokens that were stored in the database.
  private JsonNode awaitNewDatabase(AdminApiClient api) throws InterruptedException {
    root().err().println("The node is setting the damaged database aside");
    for (int polls = 0; polls < MAX_REPLACEMENT_POLLS; polls++) {
      Thread.sleep(REPLACEMENT_POLL_MILLIS);
      try {
        var view = api.get("/admin/catalog");
        if (view.path("rebuild").isObject() && !view.at("/rebuild/dry_run").asBoolean()) {
          return view;
        }
      } catch (CliException e) {
        root().err().println("Waiting for the node: " + e.getMessage());
      }
    }
    throw new CliException(
        "TIMEOUT", "the node has not reported the rebuild; follow it in the node's log");
  }
}
