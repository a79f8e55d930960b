package io.kintsugi.tool.cli.command.recovery;

import io.kintsugi.tool.cli.command.Subcommand;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/// `kintsugi catalog`: shows the state of the catalog and its journal.
@Command(
    name = "catalog",
    mixinStandardHelpOptions = true,
    description = "Shows the state of the catalog and its journal.")
public final class CatalogCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    return printFields(api().get("/admin/catalog"));
  }
}
