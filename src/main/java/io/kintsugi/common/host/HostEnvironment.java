package io.kintsugi.common.host;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.ZoneOffset;
import java.util.Locale;
import java.util.TimeZone;

/// The language, time zone, user and host name of this process. `bin/jdk.sh` sets the language of
/// the C library, which has to precede the start of the JVM.
public final class HostEnvironment {
  private HostEnvironment() {}

  /// Makes case rules, digits and times the same on every host. Each entry point calls this first.
  public static void overrideDefaults() {
    Locale.setDefault(Locale.ENGLISH);
    // The JDBC driver sends this zone, and PostgreSQL refuses one that it does not know.
    TimeZone.setDefault(TimeZone.getTimeZone(ZoneOffset.UTC));
  }

  /// Returns false for a user id without a name, such as that of `docker run --user`.
  public static boolean hasUserName() {
    return !"?".equals(System.getProperty("user.name"));
  }

  /// Returns the user's name, or the id if there is none.
  public static String user() {
    try {
      return hasUserName()
          ? System.getProperty("user.name")
          : Files.getOwner(Path.of("/proc/self")).getName();
    } catch (IOException _) {
      return "?";
    }
  }

  /// Prefers the kernel's name, because the JDK resolves it, which may fail or wait for DNS.
  public static String hostName() {
    var file = Path.of("/proc/sys/kernel/hostname");
    try {
      return Files.exists(file)
          ? Files.readString(file).strip()
          : InetAddress.getLocalHost().getHostName();
    } catch (IOException _) {
      return "localhost";
    }
  }

  /// Returns the directory for temporary files. A node may change it at its start, which the
  /// methods of [Files] that take no directory do not notice.
  public static Path temporaryDirectory() {
    return Path.of(System.getProperty("java.io.tmpdir"));
  }
}
