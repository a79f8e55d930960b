package io.kintsugi.monitoring.alert.event;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.notification.BucketEventJson;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.notification.BucketEvent;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.BacklogPage;
import io.kintsugi.contract.notification.CatalogNotificationContract.QueuedEvent;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadBacklog;
import io.kintsugi.contract.notification.CatalogNotificationContract.RecordDelivery;
import io.kintsugi.contract.notification.CatalogNotificationContract.StoredTarget;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.monitoring.alert.delivery.NotificationSender;
import io.kintsugi.monitoring.alert.delivery.WebhookClient;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Delivers the backlog of one target, a page at a time.
///
/// The events of a page are spread over a few lanes by their key. Each lane sends one event after
/// the other and stops at the first failure, which keeps the events of a key in order. The page
/// leaves the backlog only when all lanes are through. Until then, only this object knows which of
/// its events have arrived, so they are sent again after a crash.
///
/// Each page belongs to one tenant, and tenants take turns. A tenant whose page has failed backs
/// off alone, because the receiver may fail only on its events.
final class TargetWorker {
  private static final Logger LOG = LoggerFactory.getLogger(TargetWorker.class);
  private static final int LANES = 8;
  private static final Duration FIRST_RETRY_DELAY = Duration.ofSeconds(1);
  private static final Duration MAX_RETRY_DELAY = Duration.ofSeconds(30);

  /// How long a worker without a backlog keeps its connections.
  private static final Duration LINGER = Duration.ofSeconds(5);

  private enum State {
    IDLE,
    SENDING,
    BACKING_OFF
  }

  private final LeaseTerm term;
  private final String name;
  private final TargetEditor editor;
  private final NotificationSender sender;
  private final Runnable onRetired;

  /// The progress of a page that is being sent or has failed.
  private static final class PageProgress {
    /// The sequence numbers of the events that need no further attempt.
    final Set<Long> finished = new HashSet<>();

    int rejected;
    @Nullable String rejection;
    int failures;
  }

  private final Map<String, PageProgress> progressByTenant = new HashMap<>();
  private final Map<String, RuntimeEnvironment.Timer> retryByTenant = new HashMap<>();
  private String lastTenant = "";
  private State state = State.IDLE;
  private RuntimeEnvironment.Timer timer = () -> false;
  private boolean woken;
  private int failures;
  private @Nullable WebhookClient client;
  private @Nullable StoredTarget clientTarget;

  TargetWorker(
      LeaseTerm term,
      String name,
      TargetEditor editor,
      NotificationSender sender,
      Runnable onRetired) {
    this.term = term;
    this.name = name;
    this.editor = editor;
    this.sender = sender;
    this.onRetired = onRetired;
  }

  static Duration retryDelay(int earlierFailures) {
    return RetryPolicy.exponentialDelay(FIRST_RETRY_DELAY, earlierFailures, MAX_RETRY_DELAY);
  }

  /// Tells the worker that the backlog has grown. That does not end a backoff.
  void wake() {
    woken = true;
    if (state == State.IDLE) {
      deliverPage();
    }
  }

  void retryNow() {
    if (state == State.BACKING_OFF || !retryByTenant.isEmpty()) {
      retryByTenant.values().forEach(RuntimeEnvironment.Timer::cancel);
      retryByTenant.clear();
      state = state == State.SENDING ? state : State.IDLE;
      wake();
    }
  }

  private void deliverPage() {
    timer.cancel();
    state = State.SENDING;
    woken = false;
    var request = new ReadBacklog(name, lastTenant, List.copyOf(retryByTenant.keySet()));
    term.bus()
        .request(CatalogNotificationContract.READ_BACKLOG, request)
        .compose(page -> {
          var target = page.target();
          return target == null ? Future.succeededFuture(false) : deliver(target, page).map(true);
        })
        .onComplete(this::onTurnEnded, this::backOff);
  }

  private void onTurnEnded(boolean hadPage) {
    failures = 0;
    if (hadPage || woken) {
      deliverPage();
      return;
    }
    state = State.IDLE;
    timer =
        term.after(
            LINGER,
            () -> {
              closeClient();
              if (retryByTenant.isEmpty()) {
                onRetired.run();
              }
            });
  }

  /// The catalog has failed, which affects all tenants.
  private void backOff(Throwable cause) {
    closeClient();
    state = State.BACKING_OFF;
    timer = term.after(retryDelay(failures++), this::deliverPage);
    logFailure(failures, cause);
  }

  /// Logs less and less often while the target stays down.
  private void logFailure(int attempts, Throwable cause) {
    if (Integer.bitCount(attempts) == 1 && term.isHeld()) {
      LOG.warn(
          "Bucket events not delivered target={} attempts={} error={}",
          name,
          attempts,
          KintsugiException.from(cause).text());
    }
  }

  private Future<EmptyResponse> deliver(StoredTarget target, BacklogPage page) {
    var tenant = page.tenant();
    lastTenant = tenant;
    var progress = progressByTenant.computeIfAbsent(tenant, _ -> new PageProgress());
    return Future.succeededFuture()
        .compose(_ -> send(clientFor(target), page.events(), progress))
        .transform(sent -> {
          if (sent.succeeded()) {
            return record(
                    new RecordDelivery(
                        name, tenant, page.lastSeq(), progress.rejected, progress.rejection))
                .onSuccess(_ -> progressByTenant.remove(tenant));
          }
          closeClient();
          Runnable retry =
              () -> {
                retryByTenant.remove(tenant);
                wake();
              };
          retryByTenant.put(tenant, term.after(retryDelay(progress.failures++), retry));
          logFailure(progress.failures, sent.cause());
          var error = KintsugiException.from(sent.cause()).text();
          return record(new RecordDelivery(name, tenant, null, 0, error));
        });
  }

  private Future<EmptyResponse> record(RecordDelivery outcome) {
    return term.bus().request(CatalogNotificationContract.RECORD_DELIVERY, outcome);
  }

  private Future<?> send(WebhookClient webhook, List<QueuedEvent> events, PageProgress progress) {
    var lanes = new HashMap<Integer, List<QueuedEvent>>();
    for (var queued : events) {
      if (!progress.finished.contains(queued.event().seq())) {
        int lane = Math.floorMod(queued.event().key().hashCode(), LANES);
        lanes.computeIfAbsent(lane, _ -> new ArrayList<>()).add(queued);
      }
    }
    return Future.join(
        lanes.values().stream()
            .map(lane -> SequentialFutures.forEach(lane, queued -> send(webhook, queued, progress)))
            .toList());
  }

  private Future<Void> send(WebhookClient webhook, QueuedEvent queued, PageProgress progress) {
    if (!term.isHeld()) {
      return Future.failedFuture(KintsugiException.unavailable("The lease was lost"));
    }
    var event = queued.event();
    // The time tells events apart if a rebuild has reused a sequence number.
    var idempotencyKey = BucketEventJson.sequencer(event) + "-" + event.time().toEpochMilli();
    return webhook
        .post(
            idempotencyKey,
            BucketEventJson.forWebhook(queued.name(), queued.ruleId(), event).toBuffer())
        .recover(cause -> skipIfRejected(event, KintsugiException.from(cause), progress))
        .andThen(sent -> {
          if (sent.succeeded()) {
            progress.finished.add(event.seq());
          }
        });
  }

  /// The receiver refuses this particular event, so a retry would only block later ones.
  private Future<Void> skipIfRejected(
      BucketEvent event, KintsugiException failure, PageProgress progress) {
    if (!failure.is(FailureCode.INVALID_REQUEST)) {
      return Future.failedFuture(failure);
    }
    progress.rejection = failure.text();
    if (progress.rejected++ == 0) {
      LOG.atWarn()
          .addKeyValue("bucket", event.bucket())
          .addKeyValue("object", event.key())
          .log("Bucket event refused and dropped target={} error={}", name, failure.text());
    }
    return Future.succeededFuture();
  }

  private WebhookClient clientFor(StoredTarget target) {
    if (client == null || !target.equals(clientTarget)) {
      closeClient();
      var secrets = editor.secretsOf(target);
      client = sender.openWebhook(secrets.url(), secrets.token(), LANES);
      clientTarget = target;
    }
    return client;
  }

  void closeClient() {
    if (client != null) {
      client.close();
      client = null;
    }
  }
}
