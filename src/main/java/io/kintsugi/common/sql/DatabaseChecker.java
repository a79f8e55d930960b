package io.kintsugi.common.sql;

import io.kintsugi.common.config.CheckFinding;
import io.kintsugi.common.sql.DatabaseSurvey.Answered;
import io.kintsugi.common.sql.DatabaseSurvey.Failed;
import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.DatabaseStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// Tests an external database for `kintsugi config check`. It only reads.
public final class DatabaseChecker {
  private DatabaseChecker() {}

  /// Checks each host, its clock, the privileges and replication. Blocks.
  ///
  /// @param nodes the number of nodes that will share the database
  /// @param timeout how long a host may take to answer
  public static List<CheckFinding> check(PgConnectionConfig address, int nodes, Duration timeout) {
    var survey = DatabaseSurvey.run(address, timeout).join();
    var primaries = survey.primaries();
    var findings = new ArrayList<CheckFinding>();
    for (var host : survey.hosts()) {
      switch (host) {
        case Answered(var server, _, var clock, var replication) -> {
          var role = replication == null ? "standby" : "primary";
          findings.add(CheckFinding.info("database host " + server.hostList() + ": " + role));
          findings.add(clock);
        }
        case Failed(_, var failure) -> {
          // A host that rejects this node is an error even as a standby, because it may be
          // promoted.
          var text = failure.problem() + "\n" + failure.remedy();
          findings.add(failure.mayPass() ? CheckFinding.warning(text) : CheckFinding.error(text));
        }
      }
    }
    var status = survey.toStatus();
    if (status.replication() == null) {
      findings.add(CheckFinding.error("Cannot use the database: " + status.reason()));
      return findings;
    }
    try {
      var primary = primaries.getFirst().server();
      findings.addAll(DatabaseRequirements.check(primary, nodes));
      if (SchemaMigrator.isOutdated(primary)) {
        findings.add(CheckFinding.UPGRADE);
      }
    } catch (DatabaseSetupException e) {
      findings.add(CheckFinding.error(e.problem() + "\n" + e.hint()));
    }
    findings.add(judgeCommits(status, nodes));
    int missing = status.replication().missingStandbys();
    if (missing > 0) {
      findings.add(CheckFinding.warning("Database standbys that are not connected: " + missing));
    }
    return findings;
  }

  /// A single node does not need a standby.
  private static CheckFinding judgeCommits(DatabaseStatus status, int nodes) {
    var text =
        "database commits: "
            + status.commits().label()
            + (status.reason() == null ? "" : " (" + status.reason() + ")");
    boolean fine =
        status.commits() == CommitMode.SYNCHRONOUS
            || (status.commits() == CommitMode.ASYNCHRONOUS && nodes == 1);
    return fine ? CheckFinding.info(text) : CheckFinding.warning(text);
  }
}
