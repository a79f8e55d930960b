package io.kintsugi.s3;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.auth.AuthenticatedRequest;
import io.kintsugi.s3.auth.S3Credentials;
import io.kintsugi.s3.federation.FederatedBucketCache;
import io.kintsugi.s3.federation.TreeCopyHandlers;
import io.kintsugi.s3.federation.TreeHandlers;
import io.kintsugi.s3.federation.TreeMultipartHandlers;
import io.kintsugi.s3.federation.TreeWriteHandlers;
import io.kintsugi.s3.handler.BucketHandlers;
import io.kintsugi.s3.handler.CopyHandlers;
import io.kintsugi.s3.handler.DeleteHandlers;
import io.kintsugi.s3.handler.GetHandlers;
import io.kintsugi.s3.handler.ListHandlers;
import io.kintsugi.s3.handler.MultipartHandlers;
import io.kintsugi.s3.handler.PutHandlers;
import io.kintsugi.s3.handler.ShardedObjectSource;
import io.kintsugi.s3.handler.VersioningHandlers;
import io.kintsugi.s3.http.ChannelAccess;
import io.kintsugi.s3.http.ConnectionIdleTracker;
import io.kintsugi.s3.http.KeepAliveResponse;
import io.kintsugi.s3.http.S3Exchange;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.S3OperationParser;
import io.kintsugi.s3.protocol.S3RequestHead;
import io.kintsugi.web.HttpRequestMetrics;
import io.kintsugi.web.LocalAccessPolicy;
import io.vertx.core.Future;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServerRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Authenticates S3 requests, parses their operation and routes them to a handler. It also closes
/// idle connections.
final class S3RequestDispatcher {
  private static final Duration LOOK_PERIOD = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final S3GatewayConfig config;
  private final S3Credentials credentials;
  private final HttpRequestMetrics tally;
  private final BucketHandlers buckets;
  private final VersioningHandlers versioning;
  private final ListHandlers lists;
  private final GetHandlers reads;
  private final PutHandlers stores;
  private final CopyHandlers copies;
  private final DeleteHandlers deletes;
  private final MultipartHandlers uploads;
  private final FederatedBucketCache mounts;
  private final TreeCopyHandlers treeCopies;
  private final TreeHandlers trees;
  private final Map<HttpConnection, ConnectionIdleTracker> connections = new HashMap<>();

  S3RequestDispatcher(RuntimeEnvironment env, S3GatewayConfig config, S3Credentials credentials) {
    this.env = env;
    this.config = config;
    this.credentials = credentials;
    tally = new HttpRequestMetrics(env, "s3");
    mounts = new FederatedBucketCache(env);
    buckets = new BucketHandlers(env, config.region(), mounts);
    versioning = new VersioningHandlers(env);
    lists = new ListHandlers(env);
    reads = new GetHandlers(env, new ShardedObjectSource(env));
    stores = new PutHandlers(env);
    var timeout = new KeepAliveResponse(env, Duration.ofMillis(config.quietMillis()));
    copies = new CopyHandlers(env, timeout);
    deletes = new DeleteHandlers(env);
    uploads = new MultipartHandlers(env, timeout);
    var treeStores = new TreeWriteHandlers(env, stores);
    treeCopies = new TreeCopyHandlers(env, mounts, treeStores, timeout);
    trees =
        new TreeHandlers(
            env,
            config.region(),
            treeStores,
            treeCopies,
            new TreeMultipartHandlers(env, treeStores, treeCopies, stores, uploads, timeout));
    env.every(LOOK_PERIOD, this::look);
  }

  void connected(HttpConnection connection) {
    connections.put(connection, new ConnectionIdleTracker(env, connection));
    connection.closeHandler(_ -> connections.remove(connection));
  }

  private void look() {
    long now = env.nanos();
    long idleNanos = Duration.ofMillis(config.idleMillis()).toNanos();
    for (var activity : new ArrayList<>(connections.values())) {
      activity.look(now, idleNanos);
    }
  }

  void requested(HttpServerRequest request) {
    request.pause();
    var connection = request.connection();
    var activity =
        connections.computeIfAbsent(connection, _ -> new ConnectionIdleTracker(env, connection));
    activity.ours();
    activity.onIdle(() -> ChannelAccess.cut(connection));
    var exchange = new S3Exchange(env, request, activity, tally);
    try {
      if (config.isKeyKnown()) {
        LocalAccessPolicy.refusePages(request, config.domain());
      }
      var head =
          S3RequestHead.of(request.method().name(), request.uri(), request.headers().entries());
      var admission =
          AuthenticatedRequest.of(head, credentials, config.region(), env.clock().instant());
      var operation = S3OperationParser.parse(admission.head(), hostBucket(head));
      exchange.asks(operation);
      route(new S3RequestContext(exchange, admission), operation).onFailure(exchange::fail);
    } catch (RuntimeException e) {
      exchange.fail(e);
    }
  }

  /// Returns the bucket of a virtual-hosted-style request (`<bucket>.<domain>`), or null.
  private @Nullable String hostBucket(S3RequestHead head) {
    var domain = config.domain();
    var host = head.header("host");
    if (domain == null || host == null) {
      return null;
    }
    int colon = host.indexOf(':');
    var name = (colon < 0 ? host : host.substring(0, colon)).toLowerCase(Locale.ROOT);
    var suffix = "." + domain;
    return name.endsWith(suffix) ? name.substring(0, name.length() - suffix.length()) : null;
  }

  private Future<Void> route(S3RequestContext requested, S3Operation operation) {
    if (!takesBody(operation)) {
      requested.exchange().request().resume();
    }
    var bucket = operation.bucket();
    if (bucket != null && mounts.has(bucket)) {
      return trees.handle(requested, operation);
    }
    if (operation instanceof S3Operation.CopyObject copy && mounts.has(copy.source().bucket())) {
      return treeCopies.object(requested, copy);
    }
    if (operation instanceof S3Operation.UploadPartCopy copy
        && mounts.has(copy.source().bucket())) {
      return treeCopies.part(requested, copy, copy.bucket(), copy.key());
    }
    var handled = handle(requested, operation);
    return isRead(operation)
        ? handled.recover(cause -> laterHeard(requested, operation, cause))
        : handled;
  }

  private static boolean isRead(S3Operation operation) {
    return operation instanceof S3Operation.HeadBucket
        || operation instanceof S3Operation.GetObject
        || operation instanceof S3Operation.ListObjectsV1
        || operation instanceof S3Operation.ListObjectsV2;
  }

  /// Retries a read of an unknown bucket, because a new federated bucket may not be cached yet.
  private Future<Void> laterHeard(
      S3RequestContext requested, S3Operation operation, Throwable cause) {
    var bucket = operation.bucket();
    if (bucket == null
        || cause instanceof S3GatewayException
        || !"bucket".equals(KintsugiException.from(cause).detail("what"))) {
      return Future.failedFuture(cause);
    }
    return mounts
        .load()
        .compose(_ ->
            mounts.has(bucket) ? trees.handle(requested, operation) : Future.failedFuture(cause));
  }

  private Future<Void> handle(S3RequestContext requested, S3Operation operation) {
    return switch (operation) {
      case S3Operation.ListBuckets _ -> buckets.list(requested);
      case S3Operation.CreateBucket create -> buckets.create(requested, create);
      case S3Operation.HeadBucket(var bucket) -> buckets.head(requested, bucket);
      case S3Operation.DeleteBucket(var bucket) -> buckets.delete(requested, bucket);
      case S3Operation.GetBucketLocation(var bucket) -> buckets.location(requested, bucket);
      case S3Operation.GetBucketVersioning(var bucket) -> versioning.get(requested, bucket);
      case S3Operation.PutBucketVersioning(var bucket) -> versioning.put(requested, bucket);
      case S3Operation.GetBucketSetting get -> buckets.setting(requested, get);
      case S3Operation.GetObjectSetting get -> reads.setting(requested, get);
      case S3Operation.DeleteObjectTagging delete -> buckets.deleteTagging(requested, delete);
      case S3Operation.ListObjectsV1 list -> lists.v1(requested, list);
      case S3Operation.ListObjectsV2 list -> lists.v2(requested, list);
      case S3Operation.ListObjectVersions list -> lists.versions(requested, list);
      case S3Operation.GetObject get -> reads.get(requested, get);
      case S3Operation.GetObjectAttributes get -> reads.attributes(requested, get);
      case S3Operation.PutObject put -> stores.putObject(requested, put);
      case S3Operation.UploadPart put -> stores.uploadPart(requested, put);
      case S3Operation.CopyObject copy -> copies.object(requested, copy);
      case S3Operation.UploadPartCopy copy -> copies.part(requested, copy);
      case S3Operation.DeleteObject delete -> deletes.one(requested, delete);
      case S3Operation.DeleteObjects(var bucket) -> deletes.many(requested, bucket);
      case S3Operation.CreateUpload create -> uploads.create(requested, create);
      case S3Operation.CompleteUpload complete -> uploads.complete(requested, complete);
      case S3Operation.AbortUpload abort -> uploads.abort(requested, abort);
      case S3Operation.ListParts list -> uploads.parts(requested, list);
      case S3Operation.ListUploads list -> uploads.list(requested, list);
    };
  }

  private static boolean takesBody(S3Operation operation) {
    return operation instanceof S3Operation.PutObject
        || operation instanceof S3Operation.UploadPart
        || operation instanceof S3Operation.CreateBucket
        || operation instanceof S3Operation.PutBucketVersioning
        || operation instanceof S3Operation.DeleteObjects
        || operation instanceof S3Operation.CompleteUpload;
  }
}
