package io.kintsugi.tool.cli.command.bucket;

import io.kintsugi.tool.cli.command.Subcommand;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/// `kintsugi cache`: shows statistics of the offline cache.
@Command(
    name = "cache",
    mixinStandardHelpOptions = true,
    description = "Shows statistics of the offline cache.")
public final class CacheCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    return printFields(api().get("/api/v1/cache"));
  }
}
