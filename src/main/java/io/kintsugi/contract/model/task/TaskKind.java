package io.kintsugi.contract.model.task;

import io.kintsugi.contract.model.LabeledEnum;
import org.jspecify.annotations.Nullable;

/// The kinds of background work. The periodic jobs among them are listed with where they run, so
/// that one that does not respond can be distinguished from one that does not exist.
public enum TaskKind implements LabeledEnum {
  SCAN(Scope.ON_DEMAND, "scan"),
  HEAL(Scope.ON_DEMAND, "heal"),
  RESTRIPE(Scope.ON_DEMAND, "heal"),
  DRAIN(Scope.ON_DEMAND, "heal"),
  REBALANCE(Scope.ON_DEMAND, "heal"),
  CATALOG_REBUILD(Scope.ON_DEMAND, "journal"),
  /// Stands for the jobs of a node that does not respond.
  NODE(Scope.ON_DEMAND, "member"),

  GC(Scope.CLUSTER, "gc"),
  COMPACTION(Scope.CLUSTER, "gc"),
  EXPIRY(Scope.CLUSTER, "retention"),
  RESTORE(Scope.CLUSTER, "retention"),
  OBJECT_MOVE(Scope.CLUSTER, "retention"),
  OVERFLOW(Scope.CLUSTER, "retention"),
  IMPORT(Scope.CLUSTER, "import"),
  JOURNAL_MAINTENANCE(Scope.CLUSTER, "journal"),
  JOURNAL_WRITER_CHECK(Scope.CLUSTER, "journal"),
  KEY_ROTATION(Scope.CLUSTER, "backup"),
  BACKFILL(Scope.CLUSTER, "heal"),
  TREE_MIRROR(Scope.CLUSTER, "tree"),
  TREE_VERIFICATION(Scope.CLUSTER, "tree"),
  TREE_HEAL(Scope.CLUSTER, "tree"),
  TREE_WRITE_REPLAY(Scope.CLUSTER, "tree"),
  TREE_UPLOAD_CLEANUP(Scope.CLUSTER, "tree"),
  ALERT_EVALUATION(Scope.CLUSTER, "alert"),
  ALERT_PURGE(Scope.CLUSTER, "alert"),

  OUTAGE_CHECK(Scope.NODE, "heal"),
  MOVE_PLANNING(Scope.NODE, "heal"),
  TREE_CORRUPTION_SYNC(Scope.NODE, "tree"),
  ORIGIN_RELOCATION(Scope.NODE, "origin"),
  ORIGIN_RECORDING(Scope.NODE, "origin"),
  CREDENTIAL_REFRESH(Scope.NODE, "access"),
  CREDENTIAL_PURGE(Scope.NODE, "access"),
  LDAP_CHECK(Scope.NODE, "access"),
  DATABASE_CHECK(Scope.NODE, "catalog"),
  CLOCK_CHECK(Scope.NODE, "member"),
  METRICS_HISTORY(Scope.NODE, "metrics"),
  ANALYTICS_ROLLUP(Scope.NODE, "worker"),

  TEMP_FILE_SWEEP(Scope.ORIGIN, "origin");

  /// How many jobs of a kind exist.
  public enum Scope {
    /// Not a periodic job: the tasks exist only until they have finished.
    ON_DEMAND,
    /// One, on the node that holds the service's lease.
    CLUSTER,
    /// One on every node that runs the service.
    NODE,
    /// One for every origin.
    ORIGIN
  }

  private final Scope scope;
  private final String service;

  TaskKind(Scope scope, String service) {
    this.scope = scope;
    this.service = service;
  }

  /// Returns the id of the task of this kind for an origin, node or tree, or of the only one.
  public String taskId(@Nullable String subject) {
    return subject == null ? label() : label() + "/" + subject;
  }

  public Scope scope() {
    return scope;
  }

  /// Returns the name in `verticles.json` of the verticle that does the work.
  public String service() {
    return service;
  }
}
