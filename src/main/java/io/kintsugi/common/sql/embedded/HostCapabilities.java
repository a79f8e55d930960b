package io.kintsugi.common.sql.embedded;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.StringTokenizer;
import org.jspecify.annotations.Nullable;

/// Detects the user id, Linux capabilities and user namespace support of this process, which
/// determine the [PgOsAccount] that runs PostgreSQL.
final class HostCapabilities {
  private static final int CAP_DAC_OVERRIDE = 1;
  private static final int CAP_DAC_READ_SEARCH = 2;
  private static final int CAP_SETPCAP = 8;

  private HostCapabilities() {}

  /// Selects the account for a database owned by `owner`, or for a new database if that is null.
  static PgOsAccount selectAccount(
      @Nullable Integer owner, boolean tryNamespaces, PgBinaries binaries, Path workDir)
      throws IOException {
    var uids = new StringTokenizer(readProcStatus("Uid"));
    uids.nextToken();
    // Skip the real uid; the effective uid follows.
    var uid = Integer.parseInt(uids.nextToken());
    var useNamespaces = uid == 0 && tryNamespaces && supportsUserNamespaces(binaries, workDir);
    return PgOsAccount.choose(
        new PgOsAccount.HostState(uid, owner, useNamespaces, searchCapability()));
  }

  /// Runs the server binary as the probe, because its path must be accessible in the namespace too.
  private static boolean supportsUserNamespaces(PgBinaries binaries, Path workDir) {
    try {
      return new PgTools(binaries, workDir, new PgOsAccount.UserNamespace()).version().succeeded();
    } catch (IOException _) {
      return false;
    }
  }

  /// Returns a capability that lets another account traverse any directory, or null. It must be in
  /// both the permitted and the bounding set; containers often drop CAP_DAC_READ_SEARCH.
  private static @Nullable String searchCapability() throws IOException {
    var available =
        HexFormat.fromHexDigitsToLong(readProcStatus("CapPrm"))
            & HexFormat.fromHexDigitsToLong(readProcStatus("CapBnd"));
    if (!hasCapability(available, CAP_SETPCAP)) {
      return null;
    }
    if (hasCapability(available, CAP_DAC_READ_SEARCH)) {
      return "dac_read_search";
    }
    return hasCapability(available, CAP_DAC_OVERRIDE) ? "dac_override" : null;
  }

  private static boolean hasCapability(long capabilities, int capability) {
    return (capabilities & (1L << capability)) != 0;
  }

  private static String readProcStatus(String name) throws IOException {
    for (var line : Files.readAllLines(Path.of("/proc/self/status"))) {
      if (line.startsWith(name + ":")) {
        return line.substring(name.length() + 1).strip();
      }
    }
    throw new IOException("/proc/self/status has no " + name);
  }
}
