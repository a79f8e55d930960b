package io.kintsugi.maintenance.retention;

import io.kintsugi.common.capacity.OverflowLevel;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.placement.StorageClassCache;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.retention.OverflowContract;
import io.kintsugi.contract.retention.OverflowContract.AssignOldest;
import io.kintsugi.contract.retention.OverflowContract.MeasureOutflow;
import io.kintsugi.contract.retention.OverflowContract.OverflowCursor;
import io.kintsugi.core.VirtualThreads;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Passes the oldest data of each storage class that has reached its level to its overflow class,
/// on the node that holds the lease.
final class OverflowRunner {
  private static final Logger LOG = LoggerFactory.getLogger(OverflowRunner.class);
  private static final Duration PERIOD = Duration.ofSeconds(10);
  private static final Duration PAGE_DELAY = Duration.ofMillis(25);

  /// An event announces a new overflow, so this only covers one that was lost.
  private static final Duration UNUSED_PERIOD = Duration.ofMinutes(10);

  /// Reading very many counters may take only a tenth of the time.
  private static final int PAUSE_FACTOR = 10;

  private final LeaseTerm term;
  private final PeriodicJob job;
  private final StorageClassCache classes;
  private final Map<String, OverflowGauge> gauges = new HashMap<>();
  private Duration pause = PERIOD;

  OverflowRunner(LeaseTerm term) {
    this.term = term;
    job = new PeriodicJob(term, TaskKind.OVERFLOW, () -> VirtualThreads.async(this::run));
    classes = new StorageClassCache(term, job::runAgain);
  }

  void start() {
    job.firstAfter(PERIOD).pausing(() -> pause).start();
  }

  private void run() {
    pause = PERIOD;
    var overflowing =
        classes.get().await().defined().stream().filter(each -> each.overflow() != null).toList();
    gauges.keySet().retainAll(overflowing.stream().map(StorageClass::name).toList());
    if (overflowing.isEmpty()) {
      pause = UNUSED_PERIOD;
      return;
    }
    var pool = term.bus().call(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    overflowing.forEach(each -> relieve(each, pool));
  }

  private void relieve(StorageClass storageClass, PoolSpace pool) {
    var overflow = storageClass.overflow();
    if (overflow == null) {
      return;
    }
    var level =
        OverflowLevel.ifAbove(OverflowGauge.startPercent(overflow.percent()), storageClass, pool);
    if (level == null) {
      return;
    }
    var layout = storageClass.layout();
    var capacity = level.capacity();
    long startNanos = term.nanos();
    var ids = level.origins().stream().map(origin -> origin.state().id()).toList();
    var outflow =
        term.bus()
            .call(OverflowContract.MEASURE_OUTFLOW, new MeasureOutflow(storageClass.name(), ids));
    pause = pause.plusNanos(PAUSE_FACTOR * (term.nanos() - startNanos));
    double totalBytes = capacity.capacityBytes() * layout.shards() / layout.k();
    var gauge = gauges.computeIfAbsent(storageClass.name(), _ -> new OverflowGauge());
    long wanted =
        gauge.measure(
            term.nanos(),
            capacity.usedRatio() * totalBytes,
            totalBytes,
            overflow.percent(),
            outflow.waitingBytes() + outflow.garbageBytes());
    long assigned = assignOldest(storageClass.name(), wanted, gauge);
    if (assigned > 0) {
      LOG.info(
          "Storage class overflows storageClass={} into={} usedPercent={} bytes={}",
          storageClass.name(),
          overflow.storageClass(),
          Math.round(capacity.usedRatio() * 100),
          assigned);
    }
  }

  private long assignOldest(String storageClass, long wantedBytes, OverflowGauge gauge) {
    long assigned = 0;
    OverflowCursor after = null;
    while (assigned < wantedBytes) {
      var page =
          term.bus()
              .call(
                  OverflowContract.ASSIGN_OLDEST,
                  new AssignOldest(storageClass, wantedBytes - assigned, after, term.epoch()));
      gauge.recordAssigned(page.bytes());
      job.monitor().recordProgress();
      assigned += page.bytes();
      after = page.next();
      if (after == null) {
        break;
      }
      term.sleep(PAGE_DELAY);
    }
    return assigned;
  }
}
