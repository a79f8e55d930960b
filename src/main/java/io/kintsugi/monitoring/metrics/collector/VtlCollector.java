package io.kintsugi.monitoring.metrics.collector;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Counts the libraries, drives and tapes of the mhVTL virtual tape library. Like mhVTL, it ignores
/// configuration lines that it does not recognize.
///
/// @param mtx the command that queries a changer; without it, loaded tapes are not reported
record VtlCollector(Path root, @Nullable String mtx) implements HostCollector {
  private static final Pattern LIBRARY = Pattern.compile("(?m)^Library: *(\\d{1,9})\\b");
  private static final Pattern DRIVE = Pattern.compile("(?m)^Drive: *(\\d{1,9})\\b");
  private static final Pattern TAPE = Pattern.compile("(?m)^(Slot|MAP) +\\d+:[ \\t]*[^\\s#]");
  private static final Pattern DRIVE_DAEMON =
      Pattern.compile("^(?:\\S*/)?vtltape\\b.* -q ?(\\d{1,9})\\b");

  @Override
  public Map<HostMetric, Number> collect() throws IOException, InterruptedException {
    var file = root.resolve("etc/mhvtl/device.conf");
    var values = new EnumMap<HostMetric, Number>(HostMetric.class);
    if (Files.notExists(file)) {
      return values;
    }
    var configuration = HostFiles.read(file);
    var libraries = ids(LIBRARY, configuration);
    var drives = ids(DRIVE, configuration);
    long tapes = 0;
    for (int library : libraries) {
      tapes += TAPE.matcher(HostFiles.read(contentsFile(file, library))).results().count();
    }
    values.put(HostMetric.VTL_LIBRARIES, libraries.size());
    values.put(HostMetric.VTL_DRIVES, drives.size());
    values.put(HostMetric.VTL_TAPES, tapes);
    // With hidepid or systemd's ProtectProc, the processes of other users are invisible.
    if (Files.isReadable(root.resolve("proc/1/cmdline"))) {
      values.put(
          HostMetric.VTL_ACTIVE_DRIVES, runningDrives().stream().filter(drives::contains).count());
    }
    var changers = new ScsiDevices(root, true).changers();
    if (mtx != null && !changers.isEmpty()) {
      values.put(
          HostMetric.VTL_LOADED_TAPES, ChangerInventory.query(mtx, root, changers).loadedDrives());
    }
    return values;
  }

  /// A library with `PERSIST: True` saves its slots to a second file when it stops.
  private static Path contentsFile(Path deviceFile, int library) {
    var configured = deviceFile.resolveSibling("library_contents." + library);
    var saved = deviceFile.resolveSibling("library_contents." + library + ".persist");
    return saved.toFile().lastModified() > configured.toFile().lastModified() ? saved : configured;
  }

  private Set<Integer> runningDrives() throws IOException {
    var running = new HashSet<Integer>();
    for (var process : HostFiles.entries(root.resolve("proc"))) {
      if (HostFiles.name(process).matches("\\d+")) {
        running.addAll(ids(DRIVE_DAEMON, commandLine(process)));
      }
    }
    return running;
  }

  private static String commandLine(Path process) {
    try {
      return HostFiles.read(process.resolve("cmdline")).replace('\0', ' ');
    } catch (IOException _) {
      // The process exited after the file was opened.
      return "";
    }
  }

  private static Set<Integer> ids(Pattern pattern, String text) {
    return pattern
        .matcher(text)
        .results()
        .map(match -> Integer.parseInt(match.group(1)))
        .collect(Collectors.toSet());
  }
}
