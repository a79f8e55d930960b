package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileNames;
import io.kintsugi.storage.origin.io.IoAction;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.LongSupplier;

/// Describes the server of an origin that is being added. It blocks, and writes temporary files to
/// a shard origin only.
final class OriginSurvey {
  private static final double BYTES_PER_GB = 1e9;
  private static final long NANOS_PER_MILLI = 1_000_000;

  private OriginSurvey() {}

  static List<OriginFinding> run(
      OriginDefinition definition, StorageDriver driver, LongSupplier nanos)
      throws DriverException {
    var findings = new ArrayList<OriginFinding>();
    if (definition.holdsFiles()) {
      long millis = measureMillis(nanos, () -> driver.stat(""));
      findings.add(OriginFinding.ok("The root can be reached, in " + millis + " ms."));
    } else {
      testFiles(driver, nanos, findings);
    }
    findings.add(OriginFinding.ok(describeSpace(definition, driver.space())));
    for (var limitation : driver.limitations()) {
      findings.add(OriginFinding.warning("Limitation: " + limitation + "."));
    }
    if (!definition.holdsFiles()) {
      findings.addAll(inspectShardServer(driver, true));
    }
    return findings;
  }

  /// Finds out whether the server endangers shards.
  static List<OriginFinding> inspectShardServer(StorageDriver driver, boolean mayWrite)
      throws DriverException {
    var findings = new ArrayList<OriginFinding>();
    if (!driver.canFlush()) {
      var text =
          "The server cannot flush files, so a power cut there loses shards that it has acknowledged. Enable fsync@openssh.com on it.";
      findings.add(OriginFinding.problem(text).withRisk(Risk.NO_FLUSH));
    }
    findings.addAll(driver.inspectRetention(mayWrite));
    return findings;
  }

  private static void testFiles(
      StorageDriver driver, LongSupplier nanos, List<OriginFinding> findings)
      throws DriverException {
    var name = TempFileNames.newSibling("");
    long writeMillis = measureMillis(nanos, () -> driver.createSmall(name, new byte[1]));
    long readMillis = measureMillis(nanos, () -> driver.readSmall(name, 1));
    boolean ignoresCase = isTaken(driver, name.toUpperCase(Locale.ROOT));
    long deleteMillis = measureMillis(nanos, () -> driver.remove(name));
    findings.add(
        OriginFinding.ok(
            "A small file was written in %d ms, read in %d ms and deleted in %d ms."
                .formatted(writeMillis, readMillis, deleteMillis)));
    findings.add(
        OriginFinding.ok(
            ignoresCase ? "Names ignore case, which shards allow." : "Names are case-sensitive."));
  }

  private static boolean isTaken(StorageDriver driver, String name) throws DriverException {
    try {
      driver.createSmall(name, new byte[1]);
    } catch (DriverException e) {
      if (e.error() instanceof DriverError.AlreadyExists
          || e.error() instanceof DriverError.CaseConflict) {
        return true;
      }
      throw e;
    }
    driver.remove(name);
    return false;
  }

  private static String describeSpace(OriginDefinition definition, StorageDriver.Space space) {
    if (space.totalBytes() == Long.MAX_VALUE) {
      return "The server reports no capacity."
          + (definition.holdsFiles() ? "" : " The setting capacity limits what is stored.");
    }
    return String.format(
        Locale.ROOT,
        "%.1f GB of %.1f GB are free.",
        space.freeBytes() / BYTES_PER_GB,
        space.totalBytes() / BYTES_PER_GB);
  }

  private static long measureMillis(LongSupplier nanos, IoAction action) throws DriverException {
    long start = nanos.getAsLong();
    action.call();
    return (nanos.getAsLong() - start) / NANOS_PER_MILLI;
  }
}
