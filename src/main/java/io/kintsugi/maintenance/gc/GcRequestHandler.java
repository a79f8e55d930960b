package io.kintsugi.maintenance.gc;

import static io.kintsugi.contract.maintenance.GcContract.GET_GC_REPORT;
import static io.kintsugi.contract.maintenance.GcContract.LEAVE_SAFE_MODE;
import static io.kintsugi.contract.maintenance.GcContract.RUN_GC;
import static io.kintsugi.contract.maintenance.GcContract.STATUS;
import static io.kintsugi.core.VirtualThreads.async;

import io.kintsugi.contract.maintenance.GcContract.GcReport;
import io.kintsugi.contract.maintenance.GcContract.RunGc;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;

/// Handles the bus calls of garbage collection and safe mode.
final class GcRequestHandler {
  private final RuntimeEnvironment env;
  private final GarbageCollector collector;

  GcRequestHandler(RuntimeEnvironment env, GarbageCollector collector) {
    this.env = env;
    this.collector = collector;
  }

  void register() {
    var bus = env.bus();
    bus.handle(STATUS, _ -> Future.succeededFuture(status()));
    bus.handle(GET_GC_REPORT, _ -> async(collector::report));
    bus.handle(RUN_GC, request -> async(() -> run(request)));
    bus.handle(
        LEAVE_SAFE_MODE,
        request -> async(() -> collector.leaveSafeMode(request.originId(), request.force())));
  }

  private GcReport run(RunGc request) {
    var confirmedOriginId = request.confirmOrphans();
    if (confirmedOriginId != null) {
      requireConfirmable(confirmedOriginId);
    }
    collector.startManualPass(request);
    return collector.report();
  }

  private void requireConfirmable(String originId) {
    if (collector.report().origins().stream()
        .noneMatch(origin -> origin.originId().equals(originId))) {
      throw KintsugiException.notFound(
          "Cannot confirm orphans: there is no origin " + originId, FailureReason.ORIGIN);
    }
    if (collector.isRunning()) {
      throw KintsugiException.conflict(
          "Cannot confirm orphans while a GC pass is running. Retry after it ends.",
          FailureReason.GC_PASS);
    }
  }

  private SubsystemStatus status() {
    var problems = collector.problems();
    return new SubsystemStatus(
        "gc",
        collector.isRunning() ? RunState.RUNNING : RunState.IDLE,
        env.clock().instant(),
        problems.isEmpty() ? null : String.join("; ", problems));
  }
}
