package io.kintsugi.cli.command;

import io.kintsugi.cli.Subcommand;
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
