package io.kintsugi.node;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.SettingsOverrides;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.VerticleDeploymentConfig;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Deploys, reloads and undeploys the entries of `verticles.json`, and reports each outcome.
final class VerticleDeployer {
  static final Duration STOP_TIMEOUT = Duration.ofSeconds(8);

  private static final Logger LOG = LoggerFactory.getLogger(VerticleDeployer.class);
  private static final Duration SLOW_START_WARNING_INTERVAL = Duration.ofSeconds(90);

  /// Covers probing, stopping and starting origins, each of which has its own timeouts.
  private static final long RELOAD_TIMEOUT_MINUTES = 5;

  private record Deployment(String id, Function<NodeConfig, Future<?>> reload) {}

  private final Vertx vertx;
  private final VerticleSettingsFactory factory;
  private final DeploymentReporter reporter;
  private final Map<String, Deployment> running = new ConcurrentHashMap<>();

  VerticleDeployer(Vertx vertx, VerticleSettingsFactory factory, DeploymentReporter reporter) {
    this.vertx = vertx;
    this.factory = factory;
    this.reporter = reporter;
  }

  boolean isRunning(String name) {
    return running.containsKey(name);
  }

  /// Blocks. Throws [StartupException] if a required verticle fails.
  void deploy(VerticleDeploymentConfig.Entry entry, NodeConfig config, Future<Void> cancelled) {
    try {
      running.put(entry.name(), start(entry, factory.find(entry.type()), config, cancelled));
      reporter.recordDeployed(entry);
    } catch (RuntimeException e) {
      reporter.recordFailed(entry, config, e);
      if (entry.required() || cancelled.isComplete()) {
        throw new StartupException(
            "Cannot start verticle " + entry.name() + ": " + e.getMessage(), e);
      }
      LOG.error("Optional verticle failed to start verticle={}", entry.name(), e);
    }
  }

  private <S extends Record> Deployment start(
      VerticleDeploymentConfig.Entry entry,
      VerticleSettingsFactory.Wiring<S> wiring,
      NodeConfig config,
      Future<Void> cancelled) {
    Function<NodeConfig, S> resolve =
        wiring.settings().andThen(derived -> SettingsOverrides.apply(derived, entry.config()));
    var settings = resolve.apply(config);
    var instances = new CopyOnWriteArrayList<FeatureVerticle<S>>();
    var deploying = Promise.<String>promise();
    cancelled.onSuccess(_ -> deploying.tryFail(new StartupException("shutdown requested")));
    vertx
        .deployVerticle(
            () -> {
              instances.add(newInstance(wiring.type()).configure(factory.process(), settings));
              return instances.getLast();
            },
            new DeploymentOptions()
                .setInstances(entry.instances())
                .setThreadingModel(entry.threading()))
        .onSuccess(deploying::tryComplete)
        // `await` would rethrow a checked exception or an error, and so skip the cleanup.
        .onFailure(cause ->
            deploying.tryFail(
                cause instanceof RuntimeException
                    ? cause
                    : new StartupException(cause.toString(), cause)));
    return new Deployment(
        awaitDeployment(entry.name(), deploying.future(), SLOW_START_WARNING_INTERVAL),
        next ->
            Future.all(instances.stream().map(one -> one.reload(resolve.apply(next))).toList()));
  }

  private static <V> V newInstance(Class<V> type) {
    try {
      return type.getConstructor().newInstance();
    } catch (ReflectiveOperationException e) {
      throw new StartupException("Cannot create " + type.getName(), e);
    }
  }

  /// Waits indefinitely, logging periodic warnings. A large migration or journal replay starts over
  /// after a restart, so it might never finish under a timeout.
  static String awaitDeployment(String name, Future<String> deploying, Duration warningInterval) {
    for (int intervals = 1; ; intervals++) {
      try {
        return deploying.await(warningInterval.toMillis(), TimeUnit.MILLISECONDS);
      } catch (TimeoutException e) {
        LOG.warn(
            "Verticle is still starting verticle={} elapsedSeconds={}",
            name,
            intervals * warningInterval.toSeconds());
      }
    }
  }

  /// Gives a verticle the settings that a start with `reloaded` would, if it is running.
  Future<?> reload(String name, NodeConfig reloaded) {
    var deployment = running.get(name);
    return deployment == null
        ? Future.succeededFuture()
        : deployment
            .reload()
            .apply(reloaded)
            .timeout(RELOAD_TIMEOUT_MINUTES, TimeUnit.MINUTES)
            .recover(cause -> Future.failedFuture(KintsugiException.from(cause)));
  }

  /// Blocks until the running verticle has stopped, or for [#STOP_TIMEOUT].
  void undeploy(String name) {
    var id = requireNonNull(running.remove(name)).id();
    try {
      vertx.undeploy(id).await(STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.warn("Verticle did not stop cleanly verticle={}", name, e);
    }
  }
}
