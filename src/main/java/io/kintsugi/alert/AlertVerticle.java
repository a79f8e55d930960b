package io.kintsugi.alert;

import static java.util.Objects.requireNonNull;

import io.kintsugi.alert.delivery.NotificationSender;
import io.kintsugi.alert.event.EventDispatcher;
import io.kintsugi.alert.event.TargetRequestHandler;
import io.kintsugi.alert.rule.BuiltInRules;
import io.kintsugi.alert.store.AlertStore;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.KeyRing;
import io.kintsugi.sql.FeatureDatabase;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Starts alerting. Every node serves [AlertContract] and watches the database; the holder of the
/// `alert` lease also evaluates the rules and delivers alerts and bucket events.
///
/// The configuration supplies `postgresFile` or `postgres`, the cluster `keyFile` that encrypts
/// channel secrets, and optionally a `cacheFile` for the channels and the intervals of
/// [AlertConfig].
public final class AlertVerticle extends VerticleBase {
  private static final int POOL_SIZE = 4;

  private record StartupFiles(
      KeyRing keys,
      List<AlertRule> builtInRules,
      OutageSettingsFile cache,
      OutageSettingsFile.@Nullable Content cached) {}

  private @Nullable FeatureDatabase database;
  private @Nullable SingletonRunner evaluation;
  private @Nullable DatabaseOutageNotifier outageNotifier;

  @Override
  public Future<?> start() {
    var keyFile = config().getString("keyFile");
    if (keyFile == null) {
      return Future.failedFuture("alert: keyFile is not configured");
    }
    return vertx
        .executeBlocking(() -> {
          var keys = KeyRing.of(ClusterKey.parse(Files.readString(Path.of(keyFile)).strip()));
          var cache = new OutageSettingsFile(vertx, config().getString("cacheFile"), keys);
          return new StartupFiles(keys, BuiltInRules.load(), cache, cache.read());
        })
        .map(files -> requireNonNull(files))
        .compose(files ->
            FeatureDatabase.open(vertx, config(), "alert", POOL_SIZE)
                .compose(opened -> {
                  database = opened;
                  return start(new AlertStore(opened, files.builtInRules(), files.keys()), files);
                }));
  }

  private Future<Void> start(AlertStore store, StartupFiles files) {
    var env = VertxEnvironment.of(vertx, config());
    var settings = AlertConfig.from(config());
    var sender = new NotificationSender(vertx, env.clock());
    new AlertRequestHandler(env, store).register();
    new RuleRequestHandler(env, store).register();
    new ChannelRequestHandler(env, store, sender).register();
    new TargetRequestHandler(env, files.keys(), sender).register();
    var runner =
        new SingletonRunner(
            env,
            "alert",
            term -> {
              var dispatcher = new OutboxDispatcher(term, store, sender);
              new AlertEvaluator(term, store, settings, dispatcher::dispatch).start();
              dispatcher.dispatch();
              new EventDispatcher(term, files.keys(), sender).start();
              return Future.succeededFuture();
            });
    evaluation = runner;
    var outages =
        new DatabaseOutageNotifier(env, store, sender, files.cache(), settings, runner::isActive);
    outageNotifier = outages;
    return runner
        .start()
        .onSuccess(_ -> outages.start(files.cached()))
        .compose(_ -> env.bus().registered());
  }

  @Override
  public Future<?> stop() {
    Future<?> cached = outageNotifier == null ? Future.succeededFuture() : outageNotifier.stop();
    Future<Void> released = evaluation == null ? Future.succeededFuture() : evaluation.stop();
    var opened = database;
    return Future.join(cached, opened == null ? released : released.eventually(opened::close));
  }
}
