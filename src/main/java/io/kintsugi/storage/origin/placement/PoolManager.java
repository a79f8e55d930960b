package io.kintsugi.storage.origin.placement;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.ListPolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginContract.SpaceExhausted;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CandidateExplanation;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangePool;
import io.kintsugi.contract.origin.OriginRegistryContract.PlacementExplanation;
import io.kintsugi.contract.origin.OriginRegistryContract.PoolView;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.origin.config.PoolConstraints;
import io.kintsugi.storage.origin.registry.OriginRegistry;
import io.kintsugi.storage.origin.registry.OriginViewBuilder;
import io.kintsugi.storage.origin.registry.PoolChange;
import io.kintsugi.storage.origin.registry.PoolChangeGuard;
import io.kintsugi.storage.origin.registry.PoolPreview;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Maintains the pool configuration and handles placement requests against the current origin
/// states.
public final class PoolManager implements PoolChangeGuard.Placement {
  private static final Logger LOG = LoggerFactory.getLogger(PoolManager.class);
  private static final String POLICY_NAME = "pool";
  private static final Duration RELOAD_INTERVAL = Duration.ofSeconds(10);
  private static final Duration EXHAUSTION_EVENT_INTERVAL = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final OriginViewBuilder views;
  private PoolConfig config;
  private long version;
  private boolean exhaustionPublished;

  public PoolManager(
      RuntimeEnvironment env,
      PoolConfig fromConfigFile,
      OriginRegistry registry,
      OriginViewBuilder views) {
    this.env = env;
    this.registry = registry;
    this.views = views;
    config = fromConfigFile;
  }

  public void start(PoolChangeGuard guard) {
    var bus = env.bus();
    bus.handle(OriginRegistryContract.GET_POOL, _ -> view());
    bus.handle(OriginRegistryContract.CHANGE_POOL, request -> change(request, guard));
    bus.handle(OriginRegistryContract.CHECK_POOL_CHANGE, guard::check);
    bus.handle(OriginCapacityContract.GET_POOL_SPACE, _ -> Future.succeededFuture(space()));
    new LayoutChangeHandler(bus, registry, guard, this::space).registerHandlers();
    new StorageClassHandler(bus, registry, guard, this::space).registerHandlers();
    bus.handle(
        OriginRegistryContract.EXPLAIN_PLACEMENT,
        request -> Future.succeededFuture(explain(request)));
    bus.subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> reload());
    bus.subscribe(BackupContract.BACKUP_RESTORED, _ -> reload());
    new IdlePacer(env).every(RELOAD_INTERVAL, this::reload);
    reload();
  }

  private PoolSpace space() {
    return new PoolSpace(registry.shardSpaces(), PoolConstraints.requiredAcks(config));
  }

  /// Applies a reloaded configuration file, unless a runtime configuration overrides it.
  public void reconfigure(PoolConfig fromConfigFile) {
    if (version == 0) {
      apply(fromConfigFile);
    } else {
      warnIfOverridden(config, fromConfigFile);
    }
  }

  /// Returns the settings to which a reloaded file would change the pool, or null if they stay.
  public @Nullable PoolConfig findChange(PoolConfig fromConfigFile) {
    return version == 0 && !fromConfigFile.equals(config) ? fromConfigFile : null;
  }

  @Override
  public PoolConfig config() {
    return config;
  }

  @Override
  public @Nullable String findStoppedWrites(
      PoolPreview before, PoolPreview after, List<Bucket> buckets) {
    return WriteStopCheck.findStopped(before, after, buckets, registry.storageClasses());
  }

  /// Loads the configuration stored in the catalog, which overrides the configuration file.
  @Override
  public Future<Void> reloadConfig() {
    return env.bus()
        .request(CatalogPolicyContract.LIST_POLICY_ROWS, new ListPolicyRows())
        .map(rows -> {
          rows.rows().stream()
              .filter(row -> row.name().equals(POLICY_NAME))
              .forEach(this::applyStored);
          return null;
        });
  }

  private void reload() {
    reloadConfig()
        .onFailure(cause ->
            LOG.debug(
                "Failed to load pool configuration error={}",
                KintsugiException.from(cause).text()));
  }

  private void applyStored(PolicyRow row) {
    if (row.version() == version) {
      return;
    }
    var stored = StoredPolicyCodec.decodePoolConfig(row.json());
    if (version == 0) {
      warnIfOverridden(stored, config);
    }
    version = row.version();
    apply(stored);
  }

  private static void warnIfOverridden(PoolConfig stored, PoolConfig fromConfigFile) {
    if (!stored.equals(fromConfigFile)) {
      LOG.warn(
          "Runtime pool configuration overrides the configuration file runtime={} file={}",
          stored,
          fromConfigFile);
    }
  }

  private void apply(PoolConfig next) {
    boolean intervalChanged =
        next.healthCheckIntervalMillis() != config.healthCheckIntervalMillis();
    config = next;
    if (intervalChanged) {
      registry.setProbeInterval(Duration.ofMillis(config.healthCheckIntervalMillis()));
    }
  }

  private Future<PoolConfig> change(ChangePool request, PoolChangeGuard guard) {
    var updated = PoolConstraints.merge(config, request);
    if (updated.equals(config)) {
      return Future.succeededFuture(config);
    }
    var save = new SavePolicyRow(POLICY_NAME, StoredPolicyCodec.encode(updated), version);
    return guard.run(
        PoolChange.configure("change the pool", updated), request.accepted(), () -> save(save));
  }

  private Future<PoolConfig> save(SavePolicyRow request) {
    return env.bus()
        .request(CatalogPolicyContract.SAVE_POLICY_ROW, request)
        .map(row -> {
          applyStored(row);
          LOG.info("Pool configuration changed config={}", config);
          return config;
        });
  }

  private Future<PoolView> view() {
    return Future.all(views.buildShardViews(), views.loadDrains())
        .map(all -> new PoolView(config, all.resultAt(0), views.toRebalanceView(all.resultAt(1))));
  }

  private PlacementStrategy resolveStrategy(PlacementRequest request) {
    if (request.count() < 0 || request.shardBytes() < 0) {
      throw KintsugiException.invalid(
          "Invalid placement request: " + request, FailureReason.STRATEGY);
    }
    return Objects.requireNonNullElse(request.strategy(), config.strategy());
  }

  public Placement place(PlacementRequest request) {
    var strategy = resolveStrategy(request);
    var states = registry.shardStates();
    if (!Boolean.TRUE.equals(request.repair())) {
      var rejection = PoolConstraints.rejectionReason(config, states);
      if (rejection != null) {
        throw KintsugiException.unavailable(rejection, FailureReason.TOO_FEW_ORIGINS);
      }
    }
    var decision =
        PlacementPolicy.decide(states, registry.shardDefinitions(), config, request, strategy);
    List<OriginRef> withStalled = null;
    if (decision.chosen().size() < request.count()) {
      if (states.stream().anyMatch(OriginState::stalled)) {
        withStalled =
            PlacementPolicy.decide(
                    states, registry.shardDefinitions(), config, request, strategy, true)
                .chosen();
      }
      LOG.debug(
          "Too few origins for placement requested={} candidates={}",
          request.count(),
          decision.candidates());
      if (decision.fullDomains() > 0) {
        publishSpaceExhausted();
      }
    }
    return new Placement(
        decision.chosen(),
        StorageClasses.originsOf(request.storageClass(), states).size(),
        decision.fullDomains(),
        strategy == PlacementStrategy.REPLICATED ? PoolConstraints.requiredAcks(config) : null,
        withStalled,
        decision.fullDomains() == 0 ? null : decision.fullOrigins());
  }

  private void publishSpaceExhausted() {
    if (!exhaustionPublished) {
      exhaustionPublished = true;
      env.after(EXHAUSTION_EVENT_INTERVAL, () -> exhaustionPublished = false);
      env.bus().publish(OriginContract.SPACE_EXHAUSTED, new SpaceExhausted());
    }
  }

  private PlacementExplanation explain(PlacementRequest typed) {
    var name = typed.storageClass();
    var request =
        name == null ? typed : typed.withStorageClass(registry.storageClasses().require(name));
    var strategy = resolveStrategy(request);
    var states = registry.shardStates();
    var definitions = registry.shardDefinitions();
    var decision = PlacementPolicy.decide(states, definitions, config, request, strategy);
    var ranking = new PlacementRanking(definitions, request, strategy, config.autoFailover());
    var candidates = new ArrayList<CandidateExplanation>();
    for (var candidate : decision.candidates()) {
      var state =
          states.stream()
              .filter(s -> s.id().equals(candidate.originId()))
              .findFirst()
              .orElseThrow();
      Integer position = null;
      for (int i = 0; i < decision.chosen().size(); i++) {
        if (decision.chosen().get(i).originId().equals(candidate.originId())) {
          position = i;
        }
      }
      candidates.add(
          new CandidateExplanation(
              candidate.originId(),
              position,
              candidate.reason().name().toLowerCase(Locale.ROOT),
              ranking.describeRank(state)));
    }
    return new PlacementExplanation(
        strategy, candidates, PoolConstraints.rejectionReason(config, states));
  }
}
