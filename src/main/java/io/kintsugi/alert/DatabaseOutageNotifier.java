package io.kintsugi.alert;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.alert.delivery.Channel;
import io.kintsugi.alert.delivery.Notification;
import io.kintsugi.alert.delivery.NotificationPlanner;
import io.kintsugi.alert.delivery.NotificationSender;
import io.kintsugi.alert.rule.AlertBuilder;
import io.kintsugi.alert.rule.AlertLabels;
import io.kintsugi.alert.rule.BuiltInRules;
import io.kintsugi.alert.store.AlertStore;
import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract;
import io.kintsugi.contract.alert.AlertContract.OutageClaimed;
import io.kintsugi.contract.alert.AlertContract.Silence;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reports a database outage without the database. Runs on every node, because no lease can be
/// acquired during an outage.
///
/// Each probe reloads the `DatabaseDown` rule, the channels and the silences. Once probes have
/// failed for the rule's `for`, the node sends the alert straight to the channels it remembers, and
/// claims the outage on the bus so that other nodes stay quiet. When the database returns, the node
/// stores the alert and what it could not deliver. The next evaluation resolves it as usual.
final class DatabaseOutageNotifier {
  private static final Logger LOG = LoggerFactory.getLogger(DatabaseOutageNotifier.class);
  private static final long PROBE_TIMEOUT_SECONDS = 10;
  private static final Duration MAX_PROBE_INTERVAL = Duration.ofSeconds(10);

  /// Longer than a probe that times out and the delay after it.
  private static final Duration CLAIM_VALIDITY = Duration.ofSeconds(45);

  private record Settings(AlertRule rule, List<Channel> channels, List<Silence> silences) {}

  /// A reported outage. Its notifications are keyed by channel name.
  private static final class Outage {
    final Alert alert;
    final Map<String, Notification> notifications = new HashMap<>();
    final Set<String> sending = new HashSet<>();
    final Set<String> delivered = new HashSet<>();

    Outage(Alert alert) {
      this.alert = alert;
    }
  }

  private final RuntimeEnvironment env;
  private final AlertStore store;
  private final NotificationSender sender;
  private final BooleanSupplier isEvaluator;
  private final Duration interval;
  private @Nullable Settings settings;
  private @Nullable Instant downSince;
  private @Nullable Outage outage;
  private Instant claimedElsewhereUntil = Instant.MIN;

  /// Extra time to wait before reporting. Zero on the node that last evaluated rules and random on
  /// the others, so that they do not all report at the same moment.
  private Duration standbyDelay = Duration.ZERO;

  DatabaseOutageNotifier(
      RuntimeEnvironment env,
      AlertStore store,
      NotificationSender sender,
      AlertConfig config,
      BooleanSupplier isEvaluator) {
    this.env = env;
    this.store = store;
    this.sender = sender;
    this.isEvaluator = isEvaluator;
    interval = Collections.min(List.of(config.evaluationInterval(), MAX_PROBE_INTERVAL));
  }

  void start() {
    env.bus()
        .subscribe(
            AlertContract.OUTAGE_CLAIMED,
            claim -> {
              if (!claim.node().equals(env.node())) {
                claimedElsewhereUntil = env.monotonicNow().plus(CLAIM_VALIDITY);
              }
            });
    probe();
  }

  private void probe() {
    loadSettings()
        .timeout(PROBE_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .transform(result -> result.succeeded() ? onDatabaseUp(result.result()) : onDatabaseDown())
        .onFailure(
            cause -> LOG.warn("Failed to record a database outage error={}", cause.toString()))
        .onComplete(_ -> env.after(interval, this::probe));
  }

  private Future<Settings> loadSettings() {
    return store.inTransaction(db -> {
      var rules = db.rules().load();
      var channels = db.channels().list();
      var silences = db.silences().list(AlertIds.now(env));
      return Future.all(rules, channels, silences)
          .map(_ ->
              new Settings(
                  requireNonNull(rules.result().get(BuiltInRules.DATABASE_DOWN)),
                  channels.result(),
                  silences.result()));
    });
  }

  private Future<Void> onDatabaseDown() {
    var now = AlertIds.now(env);
    var since = requireNonNullElse(downSince, now);
    downSince = since;
    var known = settings;
    if (known == null || !known.rule().enabled()) {
      return Future.succeededFuture();
    }
    boolean due = Schedules.isDue(since, standbyDelay.plusMillis(known.rule().forMillis()), now);
    if (outage == null && due && env.monotonicNow().isAfter(claimedElsewhereUntil)) {
      var alert =
          AlertBuilder.pending(AlertIds.next(env.random()), known.rule(), Map.of(), 0, since)
              .fire(now)
              .build();
      LOG.error("Alert firing rule={} id={}", alert.rule(), alert.id());
      env.bus().publish(AlertContract.ALERT_CHANGED, alert);
      outage = new Outage(alert);
    }
    if (outage != null) {
      env.bus().publish(AlertContract.OUTAGE_CLAIMED, new OutageClaimed(env.node()));
      notifyChannels(outage, known, now);
    }
    return Future.succeededFuture();
  }

  private void notifyChannels(Outage current, Settings known, Instant now) {
    if (AlertLabels.findSilence(current.alert, known.silences(), now) != null) {
      return;
    }
    for (var channel : known.channels()) {
      var name = channel.name();
      if (NotificationPlanner.accepts(channel.settings(), current.alert)
          && !current.delivered.contains(name)
          && current.sending.add(name)) {
        var notification =
            current.notifications.computeIfAbsent(
                name, _ -> Notification.of(AlertIds.next(env.random()), name, current.alert));
        sender
            .send(channel, notification)
            .onSuccess(_ -> current.delivered.add(name))
            .onFailure(cause ->
                LOG.warn(
                    "Notification not delivered channel={} error={}", name, cause.getMessage()))
            .onComplete(_ -> current.sending.remove(name));
      }
    }
  }

  private Future<Void> onDatabaseUp(Settings loaded) {
    settings = loaded;
    downSince = null;
    standbyDelay =
        isEvaluator.getAsBoolean()
            ? Duration.ZERO
            : interval.multipliedBy(env.random().nextInt(3, 9));
    var ended = outage;
    if (ended == null || !ended.sending.isEmpty()) {
      return Future.succeededFuture();
    }
    var undelivered =
        ended.notifications.values().stream()
            .filter(notification -> !ended.delivered.contains(notification.channel()))
            .toList();
    return store
        .exclusively(db ->
            db.alerts()
                .save(List.of(ended.alert))
                .compose(_ -> db.outbox().enqueue(undelivered))
                .compose(_ ->
                    SequentialFutures.forEach(
                        List.copyOf(ended.notifications.keySet()),
                        channel ->
                            db.outbox()
                                .markNotified(channel, List.of(ended.alert), AlertIds.now(env)))))
        .onSuccess(_ -> outage = null);
  }
}
