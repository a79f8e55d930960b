package io.kintsugi.monitoring.alert.event;

import io.kintsugi.common.notification.BucketEventJson;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.ListTargets;
import io.kintsugi.contract.notification.CatalogNotificationContract.NotificationsChanged;
import io.kintsugi.contract.notification.CatalogNotificationContract.SaveTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.StoredTarget;
import io.kintsugi.contract.notification.NotificationContract;
import io.kintsugi.contract.notification.NotificationContract.TargetChange;
import io.kintsugi.contract.notification.NotificationContract.TargetTestResult;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.monitoring.alert.delivery.NotificationSender;
import io.vertx.core.Future;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/// Handles the calls of [NotificationContract].
public final class TargetRequestHandler {
  private final RuntimeEnvironment env;
  private final TargetEditor editor;
  private final NotificationSender sender;

  public TargetRequestHandler(RuntimeEnvironment env, KeyRing keys, NotificationSender sender) {
    this.env = env;
    this.sender = sender;
    editor = new TargetEditor(keys);
  }

  public void register() {
    var bus = env.bus();
    bus.handle(NotificationContract.CREATE_TARGET, change -> save(null, change));
    bus.handle(
        NotificationContract.UPDATE_TARGET,
        change -> find(change.name()).compose(old -> save(old, change)));
    bus.handle(
        NotificationContract.TEST_TARGET, request -> find(request.name()).compose(this::test));
  }

  private Future<StoredTarget> find(String name) {
    return env.bus()
        .request(CatalogNotificationContract.LIST_TARGETS, new ListTargets())
        .map(list -> list.require(name).target());
  }

  private Future<EmptyResponse> save(@Nullable StoredTarget old, TargetChange change) {
    var request = new SaveTarget(editor.apply(old, change), old == null ? null : old.secrets());
    return env.bus().request(CatalogNotificationContract.SAVE_TARGET, request);
  }

  /// A target that works again need not wait for the end of its backoff.
  private Future<TargetTestResult> test(StoredTarget target) {
    var secrets = editor.secretsOf(target);
    var client = sender.openWebhook(secrets.url(), secrets.token(), 1);
    return client
        .post(
            HexFormat.of().toHexDigits(env.random().nextLong()),
            BucketEventJson.forTest(env.clock().instant()).toBuffer())
        .andThen(_ -> client.close())
        .onSuccess(_ ->
            env.bus()
                .publish(
                    CatalogNotificationContract.NOTIFICATIONS_CHANGED, new NotificationsChanged()))
        .map(new TargetTestResult(null))
        .otherwise(cause -> new TargetTestResult(KintsugiException.from(cause).text()));
  }
}
