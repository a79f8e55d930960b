package io.kintsugi.gc;

import static io.kintsugi.contract.GcContract.GET_COLLECTION;
import static io.kintsugi.contract.GcContract.REVIEW_BRAKE;
import static io.kintsugi.contract.GcContract.RUN_COLLECTION;
import static io.kintsugi.contract.GcContract.STATUS;

import io.kintsugi.contract.GcContract.Collection;
import io.kintsugi.contract.GcContract.RunCollection;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.core.FailureCode;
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

  void open() {
    var bus = env.bus();
    bus.handle(STATUS, _ -> Future.succeededFuture(status()));
    bus.handle(GET_COLLECTION, _ -> collector.collection());
    bus.handle(RUN_COLLECTION, this::run);
    bus.handle(REVIEW_BRAKE, request -> collector.review(request.originId(), request.force()));
  }

  private Future<Collection> run(RunCollection request) {
    var believed = request.believe();
    if (believed == null) {
      collector.begin(null);
      return collector.collection();
    }
    return collector
        .collection()
        .compose(known -> {
          if (known.origins().stream().noneMatch(one -> one.originId().equals(believed))) {
            throw KintsugiException.of(
                FailureCode.NOT_FOUND, "Cannot confirm orphans: there is no origin " + believed, "what", "origin");
          }
          if (collector.isRunning()) {
            throw KintsugiException.of(
                FailureCode.CONFLICT,
                "Cannot confirm orphans while a GC pass is running. Retry after it ends.",
                "what",
                "collection");
          }
          collector.begin(believed);
          return collector.collection();
        });
  }

  private SubsystemStatus status() {
    var complaints = collector.complaints();
    return new SubsystemStatus(
        "collect",
        collector.isRunning() ? "Running" : "Idle",
        env.clock().instant(),
        complaints.isEmpty() ? null : String.join("; ", complaints));
  }
}
