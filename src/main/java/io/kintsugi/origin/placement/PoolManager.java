package io.kintsugi.origin.placement;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.ListPolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangePool;
import io.kintsugi.contract.origin.OriginRegistryContract.Explanation;
import io.kintsugi.contract.origin.OriginRegistryContract.PoolView;
import io.kintsugi.contract.origin.OriginRegistryContract.Verdict;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.origin.placement.PlacementPolicy.Strategy;
import io.kintsugi.origin.registry.OriginRegistry;
import io.kintsugi.origin.registry.OriginViewBuilder;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Maintains the pool configuration and handles placement requests against the current origin
/// states.
public final class PoolManager {
  private static final Logger LOG = LoggerFactory.getLogger(PoolManager.class);
  private static final String ROW = "pool";
  private static final Duration READ_AGAIN = Duration.ofSeconds(10);

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final OriginViewBuilder views;
  private PoolConfig config;
  private long version;

  public PoolManager(
      RuntimeEnvironment env, PoolConfig ofFile, OriginRegistry registry, OriginViewBuilder views) {
    this.env = env;
    this.registry = registry;
    this.views = views;
    config = ofFile;
  }

  public void start() {
    var bus = env.bus();
    bus.handle(OriginRegistryContract.GET_POOL, _ -> view());
    bus.handle(OriginRegistryContract.CHANGE_POOL, this::change);
    bus.handle(OriginRegistryContract.EXPLAIN, wanted -> Future.succeededFuture(explain(wanted)));
    bus.subscribe(CatalogJournalContract.GUARD_MOVED, _ -> read());
    env.every(READ_AGAIN, this::read);
    read();
  }

  PoolConfig config() {
    return config;
  }

  /// Loads the configuration stored in the catalog, which overrides the configuration file.
  private void read() {
    env.bus()
        .request(CatalogPolicyContract.LIST_POLICY_ROWS, new ListPolicyRows())
        .onSuccess(
            rows -> rows.rows().stream().filter(row -> row.name().equals(ROW)).forEach(this::learn))
        .onFailure(cause -> LOG.debug("Failed to load pool configuration error={}", KintsugiException.from(cause).text()));
  }

  private void learn(PolicyRow row) {
    if (row.version() == version) {
      return;
    }
    var known = JsonCodec.decode(row.json(), PoolConfig.class);
    if (version == 0 && !known.equals(config)) {
      LOG.warn("Runtime pool configuration overrides the configuration file runtime={} file={}", known, config);
    }
    version = row.version();
    boolean paceChanged = known.healthCheckIntervalMillis() != config.healthCheckIntervalMillis();
    config = known;
    if (paceChanged) {
      registry.probeEvery(Duration.ofMillis(config.healthCheckIntervalMillis()));
    }
  }

  private Future<PoolConfig> change(ChangePool request) {
    var wanted = PoolConstraints.changed(config, request);
    if (wanted.equals(config)) {
      return Future.succeededFuture(config);
    }
    return env.bus()
        .request(
            CatalogPolicyContract.SAVE_POLICY_ROW,
            new SavePolicyRow(ROW, JsonCodec.text(wanted), version))
        .map(row -> {
          learn(row);
          LOG.info("pool={}", config);
          return config;
        });
  }

  private Future<PoolView> view() {
    return Future.all(views.ofShards(), views.drains())
        .map(all -> new PoolView(config, all.resultAt(0), views.rebalance(all.resultAt(1))));
  }

  private Strategy strategy(Place wanted) {
    var name = wanted.strategy().isEmpty() ? config.strategy() : wanted.strategy();
    var strategy = Strategy.parse(name);
    if (strategy.isEmpty() || wanted.count() < 0 || wanted.shardBytes() < 0) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Invalid placement request: " + wanted, "what", "strategy");
    }
    return strategy.get();
  }

  public Placement place(Place wanted) {
    var strategy = strategy(wanted);
    var states = registry.states();
    if (!Boolean.TRUE.equals(wanted.repair())) {
      var refusal = PoolConstraints.refusal(config, states);
      if (refusal != null) {
        throw KintsugiException.of(FailureCode.UNAVAILABLE, refusal, "what", "origins");
      }
    }
    var decision = PlacementPolicy.decide(states, registry.definitions(), config, wanted, strategy);
    if (decision.chosen().size() < wanted.count()) {
      LOG.debug("Too few origins for placement requested={} candidates={}", wanted.count(), decision.verdicts());
    }
    return new Placement(
        decision.chosen(),
        states.size(),
        decision.full(),
        strategy == Strategy.REPLICATED ? PoolConstraints.acknowledged(config) : null);
  }

  private Explanation explain(Place wanted) {
    var strategy = strategy(wanted);
    var states = registry.states();
    var definitions = registry.definitions();
    var decision = PlacementPolicy.decide(states, definitions, config, wanted, strategy);
    var ranking = new PlacementRanking(definitions, wanted, strategy, config.autoFailover());
    var verdicts = new ArrayList<Verdict>();
    for (var verdict : decision.verdicts()) {
      var state =
          states.stream().filter(s -> s.id().equals(verdict.originId())).findFirst().orElseThrow();
      Integer place = null;
      for (int i = 0; i < decision.chosen().size(); i++) {
        if (decision.chosen().get(i).originId().equals(verdict.originId())) {
          place = i;
        }
      }
      verdicts.add(
          new Verdict(
              verdict.originId(),
              place,
              verdict.reason().name().toLowerCase(Locale.ROOT),
              ranking.rank(state)));
    }
    return new Explanation(strategy.label(), verdicts, PoolConstraints.refusal(config, states));
  }
}
