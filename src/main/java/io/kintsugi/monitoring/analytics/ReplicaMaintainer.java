package io.kintsugi.monitoring.analytics;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.job.ClockGuard;
import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.analytics.AnalyticsContract.RemoveWorker;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerCounters;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.Founder;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.JoinPartition;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.GetRetentionPolicy;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.monitoring.analytics.store.PartitionCommand;
import io.vertx.core.Future;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A worker's periodic work: it reports its status and creates the partitions if it is the founder.
/// For the partitions that it leads, it changes the members and proposes roll-ups.
final class ReplicaMaintainer {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaMaintainer.class);
  private static final Duration REPORT_INTERVAL = Duration.ofSeconds(1);

  /// Half the time after which a [WorkerDirectory] drops a worker.
  private static final Duration IDLE_REPORT_INTERVAL = Duration.ofSeconds(3);

  private static final Duration FAILED_STEP_DELAY = Duration.ofSeconds(3);

  /// A replica that is catching up is not a member yet, and must not be deleted as a former one.
  private static final Duration JOIN_GRACE = Duration.ofMinutes(30);

  private interface StorageTask {
    void run() throws IOException, SQLException;
  }

  private final RuntimeEnvironment env;
  private final AnalyticsWorkerVerticle.Settings settings;
  private final WorkerStorage storage;
  private final BlockingPool pool;
  private final Supplier<WorkerCounters> counters;
  private final WorkerDirectory directory;
  private final IdlePacer pacer;
  private final Set<String> excluded = new HashSet<>();
  private final Set<Integer> changing = new HashSet<>();
  private final Map<Integer, Long> joinedNanos = new HashMap<>();
  private List<ReplicaStatus> replicas = List.of();
  private boolean founderKnown;
  private boolean founding;
  private boolean stopped;

  ReplicaMaintainer(
      RuntimeEnvironment env,
      AnalyticsWorkerVerticle.Settings settings,
      WorkerStorage storage,
      BlockingPool pool,
      Supplier<WorkerCounters> counters) {
    this.env = env;
    this.settings = settings;
    this.storage = storage;
    this.pool = pool;
    this.counters = counters;
    directory = new WorkerDirectory(env);
    pacer = new IdlePacer(env);
  }

  void start() {
    var bus = env.bus();
    bus.handle(
        AnalyticsWorkerContract.JOIN_PARTITION.at(storage.member()),
        request -> {
          joinedNanos.put(request.partition(), env.nanos());
          return run(() -> storage.join(request.partition()));
        });
    bus.handle(AnalyticsWorkerContract.EXCLUDE_WORKER.at(storage.member()), this::exclude);
    env.after(Duration.ofMillis(settings.startDelayMillis()), this::tick);
    new PeriodicJob(env, TaskKind.ANALYTICS_ROLLUP, () -> ClockGuard.run(env, this::rollUp))
        .every(Duration.ofMillis(settings.tuning().rollUpMillis()))
        .withBackoff()
        .stalledAfter(Duration.ofHours(1))
        .start();
  }

  private Future<EmptyResponse> run(StorageTask task) {
    return pool.run(() -> {
      task.run();
      return new EmptyResponse();
    });
  }

  private Future<EmptyResponse> exclude(RemoveWorker request) {
    replicas.stream()
        .flatMap(replica -> replica.members().stream())
        .filter(member -> WorkerStatus.idOf(member).equals(request.id()))
        .forEach(excluded::add);
    return WorkerStatus.idOf(storage.member()).equals(request.id())
        ? run(storage::markRemoved)
        : Future.succeededFuture(new EmptyResponse());
  }

  void stop() {
    stopped = true;
    replicas = List.of();
  }

  private void tick() {
    if (stopped) {
      return;
    }
    pool.run(storage::inspect)
        .onComplete(_ -> pacer.after(REPORT_INTERVAL, IDLE_REPORT_INTERVAL, this::tick))
        .onSuccess(this::act);
  }

  private void act(WorkerStorage.Inspection inspection) {
    if (stopped) {
      return;
    }
    replicas = inspection.replicas();
    env.bus()
        .publish(
            AnalyticsWorkerContract.WORKER_REPORTED,
            new WorkerStatus(
                storage.member(),
                env.node(),
                inspection.problem(),
                inspection.leaving(),
                inspection.sizeBytes(),
                inspection.freeBytes(),
                replicas,
                counters.get()));
    // The storage may come back without its partitions.
    founderKnown &= inspection.problem() == null;
    if (inspection.problem() == null && !founderKnown && !founding) {
      found();
    }
    // A removed worker that returns may join again.
    excluded.removeIf(member -> replicas.stream().noneMatch(one -> one.members().contains(member)));
    for (var replica : replicas) {
      if (replica.members().contains(storage.member()) && replica.settled()) {
        joinedNanos.remove(replica.partition());
      }
      if (!replica.settled() && replica.leads()) {
        continue;
      }
      if (replica.leads() && !changing.contains(replica.partition())) {
        MembershipPlanner.plan(storage.member(), replica, directory.live(), excluded)
            .ifPresent(step -> change(replica, step.toString(), () -> execute(replica, step)));
      } else if (hasMoved(replica) && !changing.contains(replica.partition())) {
        change(replica, "Delete", () -> run(() -> storage.delete(replica.partition())));
      }
    }
  }

  /// A single node is its own founder, but claims the role all the same in case it joins a cluster.
  private void found() {
    founding = true;
    var self = new Founder(storage.member());
    var claim = env.bus().request(AnalyticsWorkerContract.CLAIM_FOUNDER, self);
    (env.bus().isClustered() ? claim : Future.succeededFuture(self))
        .compose(founder ->
            founder.equals(self)
                ? run(storage::createPartitions)
                : Future.succeededFuture(new EmptyResponse()))
        .onSuccess(_ -> founderKnown = true)
        .onFailure(cause -> LOG.debug("Cannot create the partitions yet", cause))
        .onComplete(_ -> founding = false);
  }

  /// Requires the word of a leader that is at least as current as the local replica.
  private boolean hasMoved(ReplicaStatus local) {
    var joined = joinedNanos.get(local.partition());
    return (joined == null || env.nanos() - joined > JOIN_GRACE.toNanos())
        && directory
            .leader(local.partition())
            .map(WorkerDirectory.Placement::replica)
            .filter(leader ->
                leader.settled()
                    && leader.term() >= local.term()
                    && leader.appliedIndex() >= local.lastLogIndex()
                    && !leader.members().contains(storage.member()))
            .isPresent();
  }

  private void change(ReplicaStatus replica, String step, Supplier<Future<?>> action) {
    int partition = replica.partition();
    changing.add(partition);
    action
        .get()
        .onComplete(result -> {
          if (result.succeeded()) {
            LOG.info("Partition changed partition={} step={}", partition, step);
          } else {
            LOG.warn(
                "Partition change failed partition={} step={} cause=\"{}\"",
                partition,
                step,
                requireNonNullElse(result.cause().getCause(), result.cause()).getMessage());
          }
          // Wait for a status that reflects the step.
          env.after(
              result.succeeded() ? REPORT_INTERVAL.dividedBy(2) : FAILED_STEP_DELAY,
              () -> changing.remove(partition));
        });
  }

  private Future<?> execute(ReplicaStatus replica, MembershipPlanner.Step step) {
    int partition = replica.partition();
    var members = new ArrayList<>(replica.members());
    Supplier<Future<?>> setMembers =
        () ->
            WorkerRequestHandler.awaitRaft(() -> storage.replicas().setMembers(partition, members));
    return switch (step) {
      case MembershipPlanner.Add(var member) -> {
        members.add(member);
        yield env.bus()
            .request(
                AnalyticsWorkerContract.JOIN_PARTITION.at(member), new JoinPartition(partition))
            .compose(_ -> setMembers.get());
      }
      case MembershipPlanner.Drop(var member) -> {
        members.remove(member);
        yield setMembers.get();
      }
      case MembershipPlanner.TransferLeadership(var member) ->
          WorkerRequestHandler.awaitRaft(
              () -> storage.replicas().transferLeadership(partition, member));
    };
  }

  /// Without the retention policy, rolls up but expires nothing, and then fails.
  private Future<?> rollUp(Instant now) {
    var configured = settings.hourRetentionMillis();
    var retentionMillis =
        configured != null
            ? Future.succeededFuture(configured)
            : env.bus()
                .request(RetentionContract.GET_RETENTION_POLICY, new GetRetentionPolicy(null))
                .map(RetentionPolicy::metricsMillis);
    return retentionMillis
        .otherwise(Long.MAX_VALUE)
        .compose(millis -> proposeRollUp(now.toEpochMilli(), millis))
        .compose(_ -> retentionMillis);
  }

  private Future<?> proposeRollUp(long now, long retentionMillis) {
    long rawMillis = settings.tuning().rawRetentionMillis();
    long minuteMillis = settings.tuning().minuteRetentionMillis();
    var command =
        new PartitionCommand.RollUp(
            now - Math.min(rawMillis, retentionMillis),
            now - Math.min(minuteMillis, retentionMillis),
            now - retentionMillis);
    return Future.join(
        replicas.stream()
            .filter(replica -> replica.leads())
            .map(replica ->
                WorkerRequestHandler.awaitRaft(() ->
                    storage
                        .replicas()
                        .append(replica.partition(), ByteBuffer.wrap(command.encode()))))
            .toList());
  }
}
