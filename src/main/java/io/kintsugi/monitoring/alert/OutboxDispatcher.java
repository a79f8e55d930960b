package io.kintsugi.monitoring.alert;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.monitoring.alert.delivery.Channel;
import io.kintsugi.monitoring.alert.delivery.NotificationSender;
import io.kintsugi.monitoring.alert.store.AlertStore;
import io.kintsugi.monitoring.alert.store.OutboxRepository.Delivery;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Delivers queued notifications: in order within a channel, and channels in parallel.
///
/// A notification is claimed in the database before each attempt. If the node dies before it has
/// recorded the outcome, the claim expires and the notification is sent again with the same
/// idempotency key.
final class OutboxDispatcher {
  private static final Logger LOG = LoggerFactory.getLogger(OutboxDispatcher.class);
  private static final Duration CLAIM_DURATION = NotificationSender.ATTEMPT_TIMEOUT.plusSeconds(10);
  private static final Duration FIRST_RETRY_DELAY = Duration.ofSeconds(1);
  private static final Duration MAX_RETRY_DELAY = Duration.ofMinutes(5);

  private final LeaseTerm term;
  private final AlertStore store;
  private final NotificationSender sender;

  OutboxDispatcher(LeaseTerm term, AlertStore store, NotificationSender sender) {
    this.term = term;
    this.store = store;
    this.sender = sender;
  }

  /// Starts the deliveries that are due. Called after each evaluation, delivery and backoff.
  void dispatch() {
    if (!term.isHeld()) {
      return;
    }
    store
        .inTransaction(db -> db.outbox().claim(CLAIM_DURATION))
        .onSuccess(deliveries -> deliveries.forEach(this::deliver))
        .onFailure(cause -> LOG.warn("Failed to claim notifications error={}", cause.toString()));
  }

  private void deliver(Delivery delivery) {
    var notification = delivery.notification();
    store
        .inTransaction(db -> db.channels().list())
        .compose(channels ->
            sender.send(
                ChannelRequestHandler.find(channels, Channel::name, notification.channel()),
                notification))
        .transform(result ->
            result.succeeded()
                ? record(delivery, null, null)
                : recordFailure(delivery, KintsugiException.from(result.cause())))
        .onFailure(cause ->
            LOG.warn(
                "Failed to record a delivery attempt channel={} error={}",
                notification.channel(),
                cause.toString()));
  }

  private Future<Void> recordFailure(Delivery delivery, KintsugiException failure) {
    LOG.warn(
        "Notification not delivered channel={} attempts={} error={}",
        delivery.notification().channel(),
        delivery.attempts(),
        failure.text());
    var delay =
        RetryPolicy.exponentialDelay(FIRST_RETRY_DELAY, delivery.attempts() - 1, MAX_RETRY_DELAY);
    return record(delivery, failure.text(), failure.is(FailureCode.INVALID_REQUEST) ? null : delay);
  }

  private Future<Void> record(
      Delivery delivery, @Nullable String error, @Nullable Duration retryDelay) {
    return store
        .inTransaction(db -> db.outbox().recordAttempt(delivery, error, retryDelay))
        .onSuccess(_ -> term.after(requireNonNullElse(retryDelay, Duration.ZERO), this::dispatch))
        .mapEmpty();
  }
}
