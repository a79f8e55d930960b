package io.kintsugi.storage.origin.registry;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.PublishMembership;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListRecordedOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.origin.config.OriginLocationGuard.Backend;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Keeps a journaled record of each origin of this node that depends on the node's configuration,
/// files or environment. [OriginRestorer] uses the records after these were lost.
///
/// A record holds the definition and the credentials together, so the two always match.
public final class OriginRecorder {
  /// The longest delay before a changed credential file is recorded, unless the node is idle.
  private static final Duration INTERVAL = Duration.ofSeconds(10);

  /// Replication starts shortly after the fence is lifted, or after a node has taken it over.
  private static final long JOURNAL_WAIT_MILLIS = 10_000;

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final OriginRestorer restorer;
  private final boolean journalEnabled;
  private final KeyedSerialExecutor runs = new KeyedSerialExecutor();
  private final PeriodicJob job;

  public OriginRecorder(
      RuntimeEnvironment env,
      OriginRegistry registry,
      OriginRestorer restorer,
      boolean journalEnabled) {
    this.env = env;
    this.registry = registry;
    this.restorer = restorer;
    this.journalEnabled = journalEnabled;
    job = new PeriodicJob(env, TaskKind.ORIGIN_RECORDING, this::recordUnlessFenced);
  }

  public void start() {
    job.every(INTERVAL).whenIdle(IdlePacer.IDLE_INTERVAL).start();
    env.bus()
        .handle(
            OriginRegistryContract.RESTORE_ORIGINS,
            _ -> recordAndPublish().map(new EmptyResponse()));
  }

  public void recordSoon() {
    job.runAgain();
  }

  /// Completes when the journal and the membership files describe the origins as they are now.
  /// Fails with TIMEOUT if the journal cannot be written.
  Future<Void> recordAndPublish() {
    return record().compose(_ -> publish());
  }

  /// A catalog without a working origin stays empty, because it may yet turn out to be lost.
  private Future<?> recordUnlessFenced() {
    return env.bus()
        .request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
        .compose(cluster -> {
          if (cluster.fenceCode() != null) {
            return PeriodicJob.defer("the catalog is fenced");
          }
          return registry.shardStates().stream().anyMatch(OriginState::owned)
              ? record().compose(changed -> changed ? publish() : Future.succeededFuture())
              : PeriodicJob.defer("no origin is in use");
        });
  }

  /// Returns whether a record was changed.
  private Future<Boolean> record() {
    return runs.submit(() ->
        restorer
            .restore()
            .compose(_ ->
                env.bus()
                    .request(
                        CatalogRegistryContract.LIST_RECORDED_ORIGINS, new ListRecordedOrigins()))
            .compose(this::record));
  }

  private Future<Boolean> record(RecordedOrigins recorded) {
    var byId = recorded.origins();
    var entries =
        registry.entries().stream()
            .filter(entry -> entry.isHostedHere() && !entry.isProvisional())
            .toList();
    boolean hasObsolete =
        byId.keySet().stream()
            .anyMatch(id -> !registry.contains(id) && !recorded.recoveredIds().contains(id));
    var changed = new ArrayList<RecordedOrigin>();
    return SequentialFutures.forEach(
            entries, entry -> addIfChanged(entry, byId.get(entry.definition().id()), changed))
        .compose(_ ->
            changed.isEmpty() && !hasObsolete
                ? Future.succeededFuture(false)
                : env.bus()
                    .request(
                        CatalogRegistryContract.RECORD_ORIGINS,
                        new RecordOrigins(changed, List.of()))
                    .map(true));
  }

  private Future<?> addIfChanged(
      OriginRegistryEntry entry, @Nullable RecordedOrigin recorded, List<RecordedOrigin> changed) {
    var running = new Backend(entry.definition(), entry.credentials());
    long version = entry.version();
    var earlier = recorded == null ? null : registry.toBackend(recorded.row());
    return registry
        .inlineCredentials(running, earlier)
        .onSuccess(inlined -> {
          boolean isKnown =
              recorded == null
                  ? version > 0 && inlined.equals(running)
                  : inlined.equals(earlier)
                      && recorded.node().equals(env.node())
                      && !hasMoved(inlined, recorded);
          if (!isKnown) {
            var stored =
                registry.toSaveRequest(inlined.definition(), inlined.credentials(), version);
            var row = new DefinitionRow(stored.definition(), stored.wrappedSecrets(), version);
            changed.add(new RecordedOrigin(env.node(), row));
          }
        });
  }

  /// Compares the stored forms, because loading a record gives it the path where its disk was
  /// found.
  private boolean hasMoved(Backend running, RecordedOrigin recorded) {
    return !Objects.equals(
        registry.toStoredForm(running.definition()).settings().get("path"),
        recorded.row().definition().settings().get("path"));
  }

  private Future<Void> publish() {
    if (!journalEnabled) {
      return Future.succeededFuture();
    }
    return RetryPolicy.runWithDeadline(
            env,
            JOURNAL_WAIT_MILLIS,
            () -> true,
            () -> env.bus().request(JournalContract.PUBLISH_MEMBERSHIP, new PublishMembership()))
        .<Void>mapEmpty()
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.of(
                        FailureCode.TIMEOUT,
                        "The origin's settings are in effect but not yet journaled (%s). Check the health of the origins."
                            .formatted(KintsugiException.from(cause).text()))
                    .withCause(cause)));
  }
}
