package io.kintsugi.gateway.s3.notification;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.GetBucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadEvents;
import io.kintsugi.contract.notification.CatalogNotificationContract.SetBucketRules;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.vertx.core.Future;
import java.time.Duration;

/// Handles the notification configuration and the event streams of buckets and trees.
public final class NotificationHandlers {
  /// Decides on an operation with the rights that the caller of a request has now, and returns the
  /// documents that have decided.
  public interface Authorizer {
    Future<BucketDocuments> authorize(S3RequestContext context, S3Operation operation);
  }

  private static final Duration AUTHORIZATION_PAUSE = Duration.ofMillis(1);

  private final KeyedSerialExecutor authorizations = new KeyedSerialExecutor();
  private final RuntimeEnvironment env;
  private final Authorizer authorizer;
  private final EventFeed feed;

  public NotificationHandlers(RuntimeEnvironment env, Authorizer authorizer) {
    this.env = env;
    this.authorizer = authorizer;
    feed = new EventFeed(env);
  }

  public Future<Void> handle(S3RequestContext context, S3Operation.Notification operation) {
    return switch (operation) {
      case S3Operation.GetBucketNotification(var bucket) -> get(context, bucket);
      case S3Operation.PutBucketNotification(var bucket) -> put(context, bucket);
      case S3Operation.ListenBucketNotification listen -> {
        context.documents().requireExists();
        yield listen(context, listen, listen.options());
      }
      case S3Operation.ListenNotification listen -> listen(context, listen, listen.options());
    };
  }

  private Future<Void> get(S3RequestContext context, String bucket) {
    return env.bus()
        .request(CatalogNotificationContract.GET_BUCKET_RULES, new GetBucketRules(bucket))
        .onSuccess(stored -> context.exchange().respond(200, NotificationXml.toXml(stored.rules())))
        .mapEmpty();
  }

  private Future<Void> put(S3RequestContext context, String bucket) {
    var user = AccessPolicy.findTargetUser(context.authenticated().principal());
    return BufferedRequestBody.readXml(env, context, NotificationXml.ROOT)
        .map(document -> new SetBucketRules(bucket, NotificationXml.parse(document), null, user))
        .compose(rules -> env.bus().request(CatalogNotificationContract.SET_BUCKET_RULES, rules))
        .recover(cause ->
            Future.failedFuture(
                cause instanceof KintsugiException failure
                        && failure.is(FailureCode.INVALID_REQUEST)
                    ? S3GatewayException.invalidArgument(failure.text() + ".")
                    : cause))
        .onSuccess(_ -> context.exchange().respond(200))
        .mapEmpty();
  }

  /// The response starts after the end of the log is known, so it has every later change.
  private Future<Void> listen(
      S3RequestContext context, S3Operation operation, S3Operation.ListenOptions options) {
    return env.bus()
        .request(CatalogNotificationContract.READ_EVENTS, new ReadEvents(null))
        .map(end -> {
          feed.add(
              new EventStream(
                  env, context, operation, options, this::authorizeInTurn, end.lastSeq()));
          return null;
        });
  }

  /// Authorizes the streams of a user one at a time and yields the event loop in between, so that
  /// neither their number nor that of buckets and policies determines how long others wait.
  private Future<BucketDocuments> authorizeInTurn(S3RequestContext context, S3Operation operation) {
    return authorizations.submit(
        context.authenticated().principal().user(),
        () ->
            Future.<Void>future(pause -> env.after(AUTHORIZATION_PAUSE, pause::complete))
                .compose(_ -> authorizer.authorize(context, operation)));
  }
}
