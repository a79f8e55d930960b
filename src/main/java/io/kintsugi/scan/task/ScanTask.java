package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.vertx.core.Future;
import java.util.List;

/// One look of a scan at one extent. Everything it does may be done again, so a look that broke off
/// is just repeated.
public interface ScanTask {
  /// What a look brought.
  ///
  /// @param issues but for those that were handed over on the way
  record Outcome(ScanCounters figures, List<Issue> issues) {
    public Outcome {
      issues = List.copyOf(issues);
    }
  }

  /// A look that has not begun.
  static ScanTask of(ScanTaskContext errand, ScanStateMachine.Action.Look task) {
    return switch (ScanUnit.parse(task.extent())) {
      case ScanUnit.Leaf(var leaf) -> new PartitionScanTask(errand, leaf, task.objectsLeft());
      case ScanUnit.PacksOf(var origin) -> new PackInventoryScanTask(errand, origin);
      case ScanUnit.Pack(var origin, var pack) ->
          new PackScanTask(errand, origin, pack, task.objectsLeft());
    };
  }

  Future<Outcome> run();

  /// Breaks off as soon as possible; what was found until then is forgotten.
  void cancel();

  /// How much of the extent was seen, 0 to 1.
  double fraction();

  long shareBytesPerSecond();
}
