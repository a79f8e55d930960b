package io.kintsugi.heal;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.DamageReported;
import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.PolicyContract.GetPolicies;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.PolicyContract.Policies;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimedHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.format.KeyRing;
import io.kintsugi.heal.backfill.OutageMonitor;
import io.kintsugi.heal.backfill.RebalanceCoordinator;
import io.kintsugi.heal.pack.PackRepairBatch;
import io.kintsugi.heal.pack.PackRepairPlan;
import io.kintsugi.heal.queue.BatchClaimPolicy;
import io.kintsugi.heal.queue.ClaimPrefetchPolicy;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.queue.HealClaim.End;
import io.kintsugi.heal.queue.HealCommitBatcher;
import io.kintsugi.heal.queue.HealEventPublisher;
import io.kintsugi.heal.queue.HealLeaseRenewer;
import io.kintsugi.heal.queue.HealResultReporter;
import io.kintsugi.heal.queue.HealRetryTrigger;
import io.kintsugi.heal.queue.HealWriteSession;
import io.kintsugi.heal.repair.RepairContext;
import io.kintsugi.heal.repair.SegmentRepair;
import io.kintsugi.heal.throttle.HealMemoryBudget;
import io.kintsugi.heal.throttle.HealRateController;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Claims tasks from the durable heal queue and runs them within the policy's concurrency limit.
///
/// Each task becomes a [SegmentRepair]. Small packed segments that were claimed together run as one
/// [PackRepairBatch]. Confined to the heal event loop.
final class HealScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(HealScheduler.class);
  private static final String NAME = "healer";
  private static final String STOPPED = "Stopped";
  private static final Duration POLL = Duration.ofSeconds(2);
  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);

  /// Smaller batches are no faster than single repairs.
  private static final int BATCH_MIN = 4;

  /// One batch can transfer data while the other commits.
  private static final int BATCHES_MAX = 2;

  private final RuntimeEnvironment env;
  private final HealWriteSession session;
  private final HealRateController pacer;
  private final RepairContext bench;
  private final HealRetryTrigger haste;
  private final OutageMonitor absences;
  private final RebalanceCoordinator relocations;
  private final HealResultReporter settling;
  private final BatchClaimPolicy batchSearch;
  private final ClaimPrefetchPolicy lookahead = new ClaimPrefetchPolicy();
  private final Map<Long, SegmentRepair> running = new LinkedHashMap<>();

  /// Claimed repairs that are waiting for a worker slot.
  private final ArrayDeque<SegmentRepair> backlog = new ArrayDeque<>();

  private final Set<SegmentRepair> grouped = new HashSet<>();

  private int batches;
  private @Nullable Policies policies;
  private @Nullable String lastError;
  private Instant lastCheck;
  private boolean claiming;
  private boolean claimAgain;

  /// Whether a task may have arrived that should not wait for a batch to finish.
  private boolean pressing = true;

  private boolean closed;
  private long shardsRepaired;
  private long bytesRepaired;

  HealScheduler(RuntimeEnvironment env, KeyRing keys, String life) {
    this.env = env;
    session = new HealWriteSession(env, life, this::sessionChanged);
    settling = new HealResultReporter(env, () -> closed);
    batchSearch = new BatchClaimPolicy(env);
    haste = new HealRetryTrigger(env, this::wake);
    pacer = new HealRateController(env, () -> !running.isEmpty());
    relocations =
        new RebalanceCoordinator(env, this::wake, () -> running.isEmpty() && !isStopped());
    absences = new OutageMonitor(env, this::wake, relocations::isRemoved);
    var portions = new HealMemoryBudget(Runtime.getRuntime().maxMemory());
    var endings = new HealCommitBatcher(env, this::alone, this::proceed);
    bench =
        new RepairContext(
            env, session, keys, pacer.turns(), portions, absences, relocations, endings);
    lastCheck = env.clock().instant();
  }

  void start() {
    env.bus().subscribe(PolicyContract.POLICIES_CHANGED, this::apply);
    env.bus().subscribe(HealContract.DAMAGE_REPORTED, this::hear);
    env.bus().subscribe(OriginContract.ORIGIN_CHANGED, haste::meet);
    env.every(POLL, this::wake);
    HealLeaseRenewer.keep(env, running.values());
    session.open();
    askPolicies();
    haste.begin();
    absences.start();
    relocations.start();
    pacer.start();
  }

  Future<Void> stop() {
    closed = true;
    haste.close();
    absences.close();
    relocations.close();
    breakOffAll("the heal service is shutting down");
    return session.close();
  }

  /// Scans report damage in bulk, so their reports do not count as urgent. The next poll picks up
  /// any urgent task among them.
  private void hear(DamageReported report) {
    batchSearch.damageReported();
    if (report.cause().equals("scan")) {
      proceed();
    } else {
      wake();
    }
  }

  /// Aborts repairs claimed under a previous session. Closing that session released its claims, and
  /// the catalog would reject its writes.
  private void sessionChanged() {
    for (var repair : List.copyOf(running.values())) {
      if (!repair.claim().owner().equals(session.id())) {
        repair.breakOff(End.of(End.LOST, "the write session was lost"));
      }
    }
    wake();
  }

  @Nullable Policies policies() {
    return policies;
  }

  int running() {
    return running.size();
  }

  long shardsRepaired() {
    return shardsRepaired;
  }

  long bytesRepaired() {
    return bytesRepaired;
  }

  SubsystemStatus subsystem() {
    String status = running.isEmpty() ? "Idle" : "Healing";
    var lastError = this.lastError == null ? session.trouble() : this.lastError;
    if (isStopped()) {
      status = STOPPED;
    } else if (lastError != null && running.isEmpty()) {
      status = "Failed";
    }
    var wrong = lastError == null ? relocations.complaint(absences.complaint()) : lastError;
    return new SubsystemStatus(NAME, status, lastCheck, wrong);
  }

  OutageMonitor absences() {
    return absences;
  }

  private boolean isStopped() {
    return policies == null || policies.system().status().equals(STOPPED);
  }

  private void askPolicies() {
    if (closed || policies != null) {
      return;
    }
    env.bus()
        .request(PolicyContract.GET_POLICIES, new GetPolicies())
        .onSuccess(known -> {
          if (policies == null) {
            apply(known);
          }
        })
        .onFailure(_ -> env.after(TRY_AGAIN, this::askPolicies));
  }

  private void apply(Policies changed) {
    var before = policies;
    policies = changed;
    if (before == null
        || !before.heal().priorityMapping().equals(changed.heal().priorityMapping())) {
      remap(changed.heal());
    }
    if (isStopped()) {
      breakOffAll("healing was stopped");
    }
    absences.apply(changed.heal());
    wake();
  }

  private void remap(HealPolicy policy) {
    var mapping = policy.priorityMapping();
    var request =
        new RemapPriorities(
            mapping.getOrDefault("critical_buckets", Priority.CRITICAL),
            mapping.getOrDefault("important_buckets", Priority.HIGH),
            mapping.getOrDefault("standard_buckets", Priority.NORMAL));
    env.bus()
        .request(CatalogHealContract.REMAP_PRIORITIES, request)
        .onFailure(cause -> {
          LOG.info("Failed to remap heal priorities, retrying error={}", KintsugiException.from(cause).text());
          env.after(
              TRY_AGAIN,
              () -> {
                if (!closed && policies != null && policies.heal().equals(policy)) {
                  remap(policy);
                }
              });
        });
  }

  private void breakOffAll(String reason) {
    var end = End.of(End.INTERRUPTED, reason);
    List.copyOf(running.values()).forEach(repair -> repair.breakOff(end));
  }

  /// Claims tasks for the free worker slots. Called whenever new tasks may be due.
  void wake() {
    pressing = true;
    proceed();
  }

  private void proceed() {
    work();
    var known = policies;
    var owner = session.id();
    if (closed || known == null || owner == null || isStopped()) {
      return;
    }
    if (claiming) {
      claimAgain = true;
      return;
    }
    int room = room(known.heal());
    // While all batch slots are busy, allow one single repair so that urgent tasks do not wait.
    boolean more = batches < BATCHES_MAX;
    if (room <= 0 || !backlog.isEmpty() || (!more && (alone() > 0 || !pressing))) {
      return;
    }
    claiming = true;
    pressing = false;
    var batchMax = more ? batchSearch.max() : null;
    var request =
        new ClaimHeals(
            owner,
            more ? room + lookahead.tasks(workers(known.heal()), env.nanos()) : 1,
            HealLeaseRenewer.LEASE_MILLIS,
            !known.heal().autoHealEnabled(),
            List.copyOf(running.keySet()),
            batchMax,
            known.heal().rebuildAfter() == HealPolicy.NEVER ? null : known.heal().rebuildAfter());
    env.bus()
        .request(CatalogHealContract.CLAIM_HEALS, request)
        .onComplete(response -> {
          claiming = false;
          lastCheck = env.clock().instant();
          if (response.succeeded()) {
            lastError = null;
            begin(response.result(), owner, known.heal(), batchMax != null);
          } else {
            claimRefused(KintsugiException.from(response.cause()), owner);
          }
          if (claimAgain) {
            claimAgain = false;
            proceed();
          }
        });
  }

  private void claimRefused(KintsugiException failure, String owner) {
    lastError = failure.text();
    if (failure.is(FailureCode.CONFLICT) && "session".equals(failure.detail("what"))) {
      session.lost(owner);
    }
  }

  private void begin(ClaimedHeals claimed, String owner, HealPolicy policy, boolean smallSought) {
    var small = new ArrayList<SegmentRepair>();
    var each = new ArrayList<SegmentRepair>();
    for (var task : claimed.tasks()) {
      CrashPoint.HEAL_CLAIMED.pass();
      var repair = new SegmentRepair(bench, policy, new HealClaim(task, owner));
      running.put(task.taskId(), repair);
      each.add(repair);
      if (PackRepairPlan.is(repair.claim())) {
        small.add(repair);
      }
      if (isStopped() || closed) {
        repair.breakOff(End.of(End.INTERRUPTED, "healing was stopped"));
      }
    }
    if (smallSought && !claimed.tasks().isEmpty()) {
      batchSearch.found(small.size());
    }
    if (small.size() >= BATCH_MIN) {
      each.removeAll(Set.copyOf(small));
      together(small, policy);
    }
    backlog.addAll(each);
    work();
    if (!backlog.isEmpty()) {
      env.after(ClaimPrefetchPolicy.TIMEOUT, () -> each.forEach(this::giveBackIfWaiting));
    }
  }

  private void giveBackIfWaiting(SegmentRepair repair) {
    if (backlog.remove(repair)) {
      repair.breakOff(End.of(End.INTERRUPTED, "no worker became available"));
      repair.run().onSuccess(end -> settle(repair, end));
    }
  }

  /// A batch occupies one worker slot.
  private int room(HealPolicy policy) {
    return workers(policy) - alone() - batches;
  }

  private int workers(HealPolicy policy) {
    return pacer.workers(Math.min(policy.maxWorkers(), policy.maxConcurrentHeals()));
  }

  private int alone() {
    return running.size() - grouped.size() - backlog.size() - bench.endings().held();
  }

  private void work() {
    var known = policies;
    while (known != null && !backlog.isEmpty() && room(known.heal()) > 0) {
      var repair = backlog.remove();
      lookahead.begun(env.nanos());
      repair.run().onSuccess(end -> settle(repair, end));
    }
  }

  private void together(List<SegmentRepair> small, HealPolicy policy) {
    batches++;
    grouped.addAll(small);
    new PackRepairBatch(bench, policy.healVerificationRequired(), small)
        .run()
        .onSuccess(ends -> {
          batches--;
          small.forEach(grouped::remove);
          small.stream().filter(repair -> !ends.containsKey(repair)).forEach(backlog::add);
          ends.forEach(this::settled);
          HealEventPublisher.log(ends.size());
          proceed();
        });
  }

  private void settle(SegmentRepair repair, End end) {
    settling
        .settle(repair, end)
        .onSuccess(told -> {
          if (told) {
            settled(repair, end);
          } else {
            leave(repair);
          }
        });
  }

  private void settled(SegmentRepair repair, End end) {
    shardsRepaired += end.shardsRepaired();
    bytesRepaired += end.bytesWritten();
    HealEventPublisher.tell(env, repair.claim().task(), end);
    leave(repair);
  }

  private void leave(SegmentRepair repair) {
    running.remove(repair.claim().task().taskId(), repair);
    proceed();
  }
}
