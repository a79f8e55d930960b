package io.kintsugi.common.sql;

import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.Replication;
import io.kintsugi.contract.node.DatabaseContract.Standby;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Whether a commit is on a standby's disk when it is acknowledged, and otherwise why not.
record CommitModeDecision(CommitMode mode, @Nullable String reason) {
  private static final Pattern REQUIRED_STANDBYS =
      Pattern.compile("\\s*(?:ANY|FIRST)?\\s*([0-9]{1,9})\\s*\\(", Pattern.CASE_INSENSITIVE);
  private static final Set<String> LOCAL_COMMITS = Set.of("off", "local");

  /// Decides from the primary's report.
  ///
  /// @param role the role that the node logs in with
  static CommitModeDecision of(Replication replication, String role) {
    var level = replication.synchronousCommit();
    var names = replication.synchronousStandbyNames();
    if (replication.waitingCommits() > 0) {
      return new CommitModeDecision(CommitMode.BLOCKED, "no standby confirms the waiting commits");
    }
    if (names.isBlank()) {
      return asynchronous(
          replication.fsync()
              ? "synchronous_standby_names is empty"
              : "synchronous_standby_names is empty and fsync is off");
    }
    if (LOCAL_COMMITS.contains(level)) {
      return asynchronous("synchronous_commit is " + level);
    }
    var count = REQUIRED_STANDBYS.matcher(names);
    int required = count.lookingAt() ? Integer.parseInt(count.group(1)) : 1;
    var standbys = replication.standbys();
    long candidates = standbys.stream().filter(CommitModeDecision::mayConfirmCommits).count();
    if (candidates < required) {
      return new CommitModeDecision(
          CommitMode.BLOCKED,
          "%d of %d required synchronous standbys are connected".formatted(candidates, required));
    }
    if (!replication.fsync()) {
      return asynchronous("fsync is off");
    }
    if (level.equals("remote_write")) {
      return asynchronous("synchronous_commit is remote_write, which does not wait for the disk");
    }
    return standbys.stream().anyMatch(standby -> standby.state() == null)
        ? new CommitModeDecision(
            CommitMode.UNKNOWN,
            "the standbys are hidden; run as a superuser: " + PgSetupSql.grantStatistics(role))
        : new CommitModeDecision(CommitMode.SYNCHRONOUS, null);
  }

  /// A standby whose state is hidden may be synchronous.
  private static boolean mayConfirmCommits(Standby standby) {
    return standby.state() == null
        || (standby.state().equals("streaming")
            && ("sync".equals(standby.syncState()) || "quorum".equals(standby.syncState())));
  }

  private static CommitModeDecision asynchronous(String reason) {
    return new CommitModeDecision(CommitMode.ASYNCHRONOUS, reason);
  }
}
