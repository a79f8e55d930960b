package io.kintsugi.storage.origin.health;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.origin.DeviceHealth;
import io.kintsugi.contract.origin.DeviceHealth.SmartStatus;
import io.kintsugi.core.Schedules;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads the kernel's error counter and the SMART data of one disk. Calls block and must not
/// overlap.
///
/// The kernel also counts harmless errors, such as unsupported commands, so only a burst within
/// about ten minutes counts as failure. It is reported for a day.
public final class DeviceInspector {
  private static final Logger LOG = LoggerFactory.getLogger(DeviceInspector.class);
  static final Duration INTERVAL = Duration.ofMinutes(10);
  private static final long ERROR_BURST = 20;
  private static final Duration BURST_MEMORY = Duration.ofDays(1);
  private static final Duration SMARTCTL_TIMEOUT = Duration.ofSeconds(20);
  private static final int MAX_OUTPUT_BYTES = 1 << 20;

  private final String device;
  private final Path sysBlock;
  private final String searchPath;
  private SmartReport smart = SmartReport.UNKNOWN;
  private @Nullable Long lastErrors;
  private Instant lastErrorsAt = Instant.EPOCH;
  private Instant lastBurst = Instant.EPOCH;

  /// @param device a name such as `sda`, or `major:minor`
  public DeviceInspector(String device) {
    this(device, Path.of("/sys/block"), Objects.toString(System.getenv("PATH"), "") + ":/usr/sbin");
  }

  DeviceInspector(String device, Path sysBlock, String searchPath) {
    this.device = device;
    this.sysBlock = sysBlock;
    this.searchPath = searchPath;
  }

  public String device() {
    return device;
  }

  public DeviceHealth inspect(Instant now) {
    var report = readSmart();
    // A disk that sleeps or stops responding has not recovered.
    if (report.status() != SmartStatus.UNKNOWN || smart.status() != SmartStatus.FAILING) {
      smart = report;
    }
    var errors = readErrorCount();
    boolean burst = errors != null && lastErrors != null && errors - lastErrors >= ERROR_BURST;
    if (burst) {
      lastBurst = now;
    }
    // Frequent inspections must not split a burst into harmless parts.
    if (burst
        || lastErrors == null
        || Duration.between(lastErrorsAt, now).abs().compareTo(INTERVAL) >= 0) {
      lastErrors = errors;
      lastErrorsAt = now;
    }
    var problems = new ArrayList<>(smart.problems());
    if (!Schedules.isDue(lastBurst, BURST_MEMORY, now)) {
      problems.add("the kernel counted a burst of I/O errors at " + lastBurst);
    }
    return new DeviceHealth(smart.status(), errors, problems);
  }

  private @Nullable Long readErrorCount() {
    try {
      return Long.decode(
          Files.readString(sysBlock.resolve(device).resolve("device/ioerr_cnt")).strip());
    } catch (IOException | NumberFormatException _) {
      return null;
    }
  }

  private SmartReport readSmart() {
    return Stream.of(searchPath.split(":", -1))
        .map(directory -> Path.of(directory, "smartctl"))
        .filter(file -> file.isAbsolute() && Files.isExecutable(file))
        .findFirst()
        .map(this::runSmartctl)
        .orElse(SmartReport.UNKNOWN);
  }

  /// Does not wake a sleeping disk. The exit code is ignored, because a failing disk also sets it.
  private SmartReport runSmartctl(Path smartctl) {
    var node = (device.contains(":") ? "/dev/block/" : "/dev/") + device;
    try {
      var process =
          new ProcessBuilder(
                  smartctl.toString(),
                  "--json",
                  "--nocheck=standby",
                  "--health",
                  "--attributes",
                  "--log=error",
                  node)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      var _ =
          process
              .onExit()
              .orTimeout(SMARTCTL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
              .exceptionally(_ -> process.destroyForcibly());
      try (var output = process.getInputStream()) {
        return SmartReport.parse(new String(output.readNBytes(MAX_OUTPUT_BYTES), UTF_8));
      }
    } catch (IOException e) {
      LOG.debug("Failed to run smartctl device={}", device, e);
      return SmartReport.UNKNOWN;
    }
  }
}
