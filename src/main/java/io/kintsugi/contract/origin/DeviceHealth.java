package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.LabeledEnum;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// What the kernel and the disk report about the device behind a local origin.
///
/// @param smartReason why `smart` is unknown and how to get the data; otherwise null
/// @param ioErrors the commands that ended in an error since the disk was attached; null if unknown
/// @param problems why the disk is considered to be failing; empty if it is not, or unknown
public record DeviceHealth(
    SmartStatus smart,
    @Nullable String smartReason,
    @Nullable Long ioErrors,
    List<String> problems) {
  public static final DeviceHealth UNKNOWN =
      new DeviceHealth(
          SmartStatus.UNKNOWN,
          "No SMART data: it is read only for local shard origins that are in use.",
          null,
          List.of());

  public enum SmartStatus implements LabeledEnum {
    PASSED,
    FAILING,
    UNKNOWN
  }

  public DeviceHealth {
    problems = List.copyOf(problems);
  }
}
