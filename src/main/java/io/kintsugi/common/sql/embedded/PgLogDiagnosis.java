package io.kintsugi.common.sql.embedded;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Tells from the server's log whether its files are damaged, or whether the host prevents it from
/// running, in which case a new database would not help. The server runs in the C locale.
///
/// Only known messages count as damage. Values from clients cannot forge one, because the server
/// indents the continuation lines of a message.
@Pure
final class PgLogDiagnosis {
  /// The time, the process id and the SQLSTATE.
  static final String LINE_PREFIX = "%m [%p] %e ";

  private static final String LINE_START = "(?dm)^\\d\\S+ \\S+ \\S+ \\[\\d+] ";

  private static final Pattern DAMAGED_FILE =
      Pattern.compile(
          LINE_START
              + "(?:XX00[12] (?:ERROR|FATAL|PANIC):  (.*)"
              + "|(?:58P01|58030|XX000) (?:ERROR|FATAL|PANIC):  (could not (?:open file"
              + " \"(?:base|global|pg_)|read blocks? |access status of transaction|open critical).*))");

  /// Illegal instruction, abort, bus error and segmentation fault. Signal 9 is the OOM killer's.
  private static final Pattern CRASH =
      Pattern.compile(
          LINE_START
              + "\\w+ LOG:  ([\\w ]+ \\(PID \\d+\\) was terminated by signal (?:4|6|7|11):.*)");

  private static final Pattern FAILED_RECOVERY =
      Pattern.compile(
          "(?dm)^(?:.*?(?:FATAL|PANIC):  )?(.*(?:pg_control|control file|checkpoint record|required WAL directory"
              + "|database files are incompatible|relation mapping file|not a valid data directory"
              + "|not a database cluster directory|(?:FATAL|PANIC):.*No such file or directory"
              + "|PANIC:).*)");

  private static final Pattern BAD_CONFIGURATION =
      Pattern.compile(
          "configuration file .* contains errors|could not access the server configuration file"
              + "|could not load .*pg_(?:hba|ident)\\.conf|in file \".*\\.conf\" line");

  /// A condition of the host, and what to do about it.
  ///
  /// @param passing whether it may end without the operator
  record HostCondition(Pattern pattern, String remedy, boolean passing) {}

  private static final List<HostCondition> HOST_CONDITIONS =
      List.of(
          new HostCondition(
              Pattern.compile("No space left on device|Disk quota exceeded"),
              "The disk or the shared memory is full. Free some space.",
              false),
          new HostCondition(
              Pattern.compile("(?i)invalid value for parameter \"(?:log_)?timezone\": \"UTC\""),
              "The host has no time zone database. Install tzdata.",
              false),
          new HostCondition(
              Pattern.compile(
                  "incomplete PostgreSQL installation|could not access file \"\\$libdir|could not load library"),
              "Files of the embedded PostgreSQL are missing or damaged. Install Kintsugi again.",
              false),
          new HostCondition(
              Pattern.compile("Read-only file system"),
              "The file system is read-only. Check it and mount it writable.",
              false),
          new HostCondition(
              Pattern.compile(
                  "Permission denied|Operation not permitted|invalid permissions|wrong ownership"),
              "PostgreSQL may not access its files. Restore their owner and permissions.",
              false),
          new HostCondition(
              Pattern.compile(
                  "out of memory|Cannot allocate memory|Too many open files|could not fork|terminated by signal 9"),
              "The host is short of memory, processes or file descriptors.",
              true));

  private PgLogDiagnosis() {}

  static @Nullable HostCondition findHostCondition(String log) {
    return HOST_CONDITIONS.stream()
        .filter(condition -> condition.pattern().matcher(log).find())
        .findFirst()
        .orElse(null);
  }

  /// Returns `logTail`, followed by what to do if `error` names a condition of the host.
  static String appendRemedy(String logTail, String error) {
    var condition = findHostCondition(error);
    return condition == null
        ? logTail
        : logTail + "\n" + condition.remedy() + " The database was left as it is.";
  }

  /// Returns the first message about a damaged or missing file.
  static @Nullable String findDamage(String log) {
    var match = DAMAGED_FILE.matcher(log);
    return !match.find() ? null : match.group(1) != null ? match.group(1) : match.group(2);
  }

  /// Returns the messages about crashed processes, unless the host explains them.
  static List<String> findCrashes(String log) {
    return findHostCondition(log) != null
        ? List.of()
        : CRASH.matcher(log).results().map(match -> match.group(1)).toList();
  }

  /// Returns the damage that made a start fail, or null if it has or may have another cause.
  static @Nullable String findStartDamage(String log) {
    if (findHostCondition(log) != null || hasBadConfiguration(log)) {
      return null;
    }
    var damage = findDamage(log);
    if (damage != null) {
      return damage;
    }
    var match = FAILED_RECOVERY.matcher(log);
    return match.find() ? match.group(1) : findCrashes(log).stream().findFirst().orElse(null);
  }

  static boolean hasBadConfiguration(String log) {
    return findHostCondition(log) == null && BAD_CONFIGURATION.matcher(log).find();
  }
}
