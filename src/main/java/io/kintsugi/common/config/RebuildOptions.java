package io.kintsugi.common.config;

import io.kintsugi.contract.metadata.JournalContract.StartRebuild;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/// The options that `kintsugi recover` and `kintsugi rebuild-catalog` share.
public final class RebuildOptions {
  @Option(names = "--dry-run", description = "Only shows what would be restored.")
  private boolean dryRun;

  @Option(
      names = "--accept-gap",
      description = "Continues although changes are missing or may be on unreadable origins.")
  private boolean acceptGap;

  @Option(
      names = "--from-empty",
      description =
          "Discards the current catalog first, including changes that were never journaled.")
  private boolean fromEmpty;

  @Option(
      names = "--discard-journal",
      paramLabel = "ORIGIN",
      split = ",",
      description = "Resolves a fork by deleting the journals on these origins.")
  private List<String> discardJournals = new ArrayList<>();

  public StartRebuild toRequest() {
    return new StartRebuild(dryRun, acceptGap, fromEmpty, discardJournals);
  }
}
