package io.kintsugi.gateway.s3;

import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.gateway.requests.RequestRecorder;
import io.kintsugi.gateway.s3.admin.MinioAdminHandler;
import io.kintsugi.gateway.s3.auth.AuthenticatedRequest;
import io.kintsugi.gateway.s3.auth.S3Authenticator;
import io.kintsugi.gateway.s3.auth.S3KeyResolver;
import io.kintsugi.gateway.s3.authorization.S3AccessControl;
import io.kintsugi.gateway.s3.bucket.BucketDocumentCache;
import io.kintsugi.gateway.s3.cors.CorsFilter;
import io.kintsugi.gateway.s3.cors.CorsHandlers;
import io.kintsugi.gateway.s3.form.FormUploadHandler;
import io.kintsugi.gateway.s3.handler.BucketAccessHandlers;
import io.kintsugi.gateway.s3.handler.BucketEncryptionHandlers;
import io.kintsugi.gateway.s3.handler.BucketHandlers;
import io.kintsugi.gateway.s3.handler.CopyHandlers;
import io.kintsugi.gateway.s3.handler.DeleteHandlers;
import io.kintsugi.gateway.s3.handler.GetHandlers;
import io.kintsugi.gateway.s3.handler.HealthProbeHandlers;
import io.kintsugi.gateway.s3.handler.LifecycleHandlers;
import io.kintsugi.gateway.s3.handler.ListHandlers;
import io.kintsugi.gateway.s3.handler.MultipartHandlers;
import io.kintsugi.gateway.s3.handler.ObjectAclHandlers;
import io.kintsugi.gateway.s3.handler.ObjectLockHandlers;
import io.kintsugi.gateway.s3.handler.PutHandlers;
import io.kintsugi.gateway.s3.handler.RequestEncryption;
import io.kintsugi.gateway.s3.handler.ShardedObjectSource;
import io.kintsugi.gateway.s3.handler.TaggingHandlers;
import io.kintsugi.gateway.s3.handler.TreeBucketCache;
import io.kintsugi.gateway.s3.handler.VersionStateHeaders;
import io.kintsugi.gateway.s3.handler.VersioningHandlers;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.KeepAliveResponse;
import io.kintsugi.gateway.s3.http.S3ChangeAuditor;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.http.S3RequestMetrics;
import io.kintsugi.gateway.s3.http.UnauthorizedBody;
import io.kintsugi.gateway.s3.notification.NotificationHandlers;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3OperationParser;
import io.kintsugi.gateway.s3.protocol.S3Region;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.VirtualHosts;
import io.kintsugi.gateway.s3.sts.StsHandler;
import io.kintsugi.gateway.s3.tree.TreeCopyHandlers;
import io.kintsugi.gateway.s3.tree.TreeHandlers;
import io.kintsugi.gateway.s3.tree.TreeMultipartHandlers;
import io.kintsugi.gateway.s3.tree.TreeWriteHandlers;
import io.kintsugi.gateway.web.GatewayMemoryLimiter;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.gateway.web.LocalAccessPolicy;
import io.kintsugi.gateway.web.MinioMetricsPaths;
import io.kintsugi.gateway.web.RequestTurns;
import io.kintsugi.gateway.web.TenantScheduler;
import io.kintsugi.gateway.web.TenantScheduler.Lane;
import io.kintsugi.gateway.web.TrustedProxies;
import io.kintsugi.gateway.web.UploadBuffering;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle;
import io.kintsugi.gateway.web.connection.ConnectionIdleTracker;
import io.kintsugi.gateway.web.connection.ConnectionLimiter;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServerRequest;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Authenticates S3 requests, parses and authorizes their operation and routes them to a handler.
final class S3RequestDispatcher implements FormUploadHandler.Pipeline {
  /// A pipelined request waits while more than this of the earlier responses is unsent.
  private static final int MAX_UNSENT_BYTES = 16 * 1024;

  private static final Duration UNSENT_CHECK_INTERVAL = Duration.ofMillis(50);

  private final RuntimeEnvironment env;
  private final S3GatewaySettings settings;
  private final S3Region region;
  private final TrustedProxies proxies;
  private final S3Authenticator authenticator;
  private final BucketDocumentCache documents;
  private final S3RequestMetrics metrics;
  private final RequestRecorder recorder;
  private final S3AccessControl accessControl;
  private final S3ChangeAuditor audit;
  private final BucketAccessHandlers bucketAccessHandlers;
  private final ObjectAclHandlers objectAclHandlers;
  private final BucketHandlers bucketHandlers;
  private final VersioningHandlers versioningHandlers;
  private final BucketEncryptionHandlers encryptionHandlers;
  private final LifecycleHandlers lifecycleHandlers;
  private final TaggingHandlers taggingHandlers;
  private final ObjectLockHandlers lockHandlers;
  private final ListHandlers listHandlers;
  private final GetHandlers getHandlers;
  private final PutHandlers putHandlers;
  private final CopyHandlers copyHandlers;
  private final DeleteHandlers deleteHandlers;
  private final MultipartHandlers multipartHandlers;
  private final TreeBucketCache treeBuckets;
  private final TreeCopyHandlers treeCopyHandlers;
  private final TreeHandlers treeHandlers;
  private final HealthProbeHandlers probeHandlers;
  private final CorsFilter corsFilter;
  private final CorsHandlers corsHandlers;
  private final NotificationHandlers notificationHandlers;
  private final FormUploadHandler formUploads;
  private final ConnectionLimiter connections;
  private final TenantScheduler scheduler;
  private final StsHandler sts;
  private final MinioAdminHandler minioAdmin;
  private final SiteFeedHandler siteFeed;
  private final HttpServerRegistry servers;

  S3RequestDispatcher(
      Vertx vertx,
      ConnectionLimiter connections,
      RuntimeEnvironment env,
      S3GatewaySettings settings,
      S3KeyResolver keys,
      BucketDocumentCache documents) {
    this.env = env;
    this.settings = settings;
    region = new S3Region(settings.protocol().region());
    proxies =
        new TrustedProxies(
            settings.listener().trustedProxies(), settings.protocol().behindTlsProxy());
    authenticator =
        new S3Authenticator(
            keys,
            new FailedLoginThrottle(env),
            env.clock(),
            region,
            settings.protocol().signatureV2());
    this.documents = documents;
    recorder = new RequestRecorder(env, "s3");
    metrics = new S3RequestMetrics(env, ProcessMeters.registry(vertx));
    treeBuckets = new TreeBucketCache(env);
    accessControl = new S3AccessControl(env, documents, treeBuckets::contains);
    bucketAccessHandlers = new BucketAccessHandlers(env, documents);
    objectAclHandlers = new ObjectAclHandlers(env, new ShardedObjectSource(env));
    audit = new S3ChangeAuditor(env);
    bucketHandlers = new BucketHandlers(env, region, treeBuckets, audit);
    lifecycleHandlers = new LifecycleHandlers(env);
    versioningHandlers = new VersioningHandlers(env);
    encryptionHandlers = new BucketEncryptionHandlers(env, documents);
    taggingHandlers = new TaggingHandlers(env, documents);
    lockHandlers = new ObjectLockHandlers(env, documents);
    listHandlers = new ListHandlers(env, new ShardedObjectSource(env));
    getHandlers = new GetHandlers(env, new ShardedObjectSource(env));
    putHandlers = new PutHandlers(env);
    var keepAlive = new KeepAliveResponse(env, Duration.ofMillis(settings.keepAliveMillis()));
    copyHandlers = new CopyHandlers(env, keepAlive);
    deleteHandlers = new DeleteHandlers(env);
    multipartHandlers = new MultipartHandlers(env, keepAlive);
    var treeWriteHandlers = new TreeWriteHandlers(env, putHandlers);
    treeCopyHandlers = new TreeCopyHandlers(env, treeBuckets, treeWriteHandlers, keepAlive);
    treeHandlers =
        new TreeHandlers(
            env,
            region,
            treeWriteHandlers,
            treeCopyHandlers,
            new TreeMultipartHandlers(
                env, treeCopyHandlers, putHandlers, multipartHandlers, keepAlive));
    probeHandlers = new HealthProbeHandlers(env);
    corsFilter =
        new CorsFilter(
            documents, settings.protocol().corsOrigins(), settings.usesDevelopmentSecret());
    corsHandlers = new CorsHandlers(env, documents);
    notificationHandlers = new NotificationHandlers(env, this::authorizeAgain);
    formUploads = new FormUploadHandler(vertx, env, settings.spoolDirectory(), authenticator, this);
    this.connections = connections;
    scheduler = TenantScheduler.of(vertx);
    sts = new StsHandler(env, authenticator);
    minioAdmin = new MinioAdminHandler(vertx, env, authenticator, region);
    siteFeed = new SiteFeedHandler(env, authenticator);
    servers = HttpServerRegistry.of(vertx);
  }

  void onRequest(HttpServerRequest request) {
    request.pause();
    var idleTracker = connections.onRequest(request.connection());
    if (idleTracker != null) {
      startWhenWritable(request, idleTracker);
    }
  }

  /// Keeps the responses of a client that reads none of them from accumulating in memory.
  private void startWhenWritable(HttpServerRequest request, ConnectionIdleTracker idleTracker) {
    if (idleTracker.unsentBytes() <= MAX_UNSENT_BYTES) {
      idleTracker.suspend();
      start(request, idleTracker);
    } else {
      if (!idleTracker.isWaitingForClient()) {
        idleTracker.resume();
      }
      env.after(
          UNSENT_CHECK_INTERVAL,
          () -> {
            if (!idleTracker.isClosed()) {
              startWhenWritable(request, idleTracker);
            }
          });
    }
  }

  private void start(HttpServerRequest request, ConnectionIdleTracker idleTracker) {
    var exchange =
        new S3Exchange(
            env,
            request,
            proxies.clientOf(request),
            idleTracker,
            new RequestTurns(scheduler, env),
            metrics,
            recorder,
            Duration.ofMillis(settings.listener().idleMillis()));
    try {
      dispatch(exchange)
          .andThen(_ -> exchange.turns().close())
          .onFailure(connections::onRequestFailed)
          .onFailure(exchange::fail);
    } catch (RuntimeException e) {
      exchange.fail(e);
    }
  }

  private Future<Void> dispatch(S3Exchange exchange) {
    var request = exchange.request();
    if (settings.usesDevelopmentSecret()) {
      LocalAccessPolicy.rejectUntrustedHost(request, settings.protocol().domain());
    }
    var head =
        S3RequestHead.parse(request.method().name(), request.uri(), request.headers().entries());
    var hostBucket = VirtualHosts.hostBucket(head, settings.protocol().domain());
    var probe = HealthProbeHandlers.parse(head, hostBucket);
    if (probe != null) {
      return UnauthorizedBody.holdDuring(exchange, probeHandlers.handle(exchange, probe));
    }
    if (hostBucket == null
        && MinioMetricsPaths.contains(head.path())
        && (isForRestPort(head) || !S3Authenticator.isSigned(head))) {
      throw S3GatewayException.invalidRequest(
          MinioMetricsPaths.advice(servers.ports().get("rest")));
    }
    if (hostBucket == null && isForRestPort(head) && servers.ports().containsKey("rest")) {
      throw S3GatewayException.invalidRequest(
          "This is the S3 port. The dashboard and the REST API are on port %d of this node."
              .formatted(servers.ports().get("rest")));
    }
    if (head.method().equals("OPTIONS")) {
      exchange.setOperationName("CorsPreflight");
      return UnauthorizedBody.holdDuring(
          exchange, corsFilter.preflight(exchange, head, hostBucket));
    }
    return UnauthorizedBody.holdDuring(exchange, corsFilter.apply(exchange, head, hostBucket))
        .compose(_ -> {
          if (hostBucket == null && head.isMinioAdminCall()) {
            return UnauthorizedBody.holdDuring(
                    exchange, minioAdmin.addressesObject(head, treeBuckets::contains))
                .compose(object ->
                    object
                        ? authenticateAndRoute(exchange, head, null)
                        : minioAdmin.handle(exchange, head));
          }
          if (hostBucket == null && SiteFeedHandler.accepts(head)) {
            return siteFeed.handle(exchange, head);
          }
          if (StsHandler.accepts(head, hostBucket)) {
            return sts.handle(exchange, head);
          }
          return S3OperationParser.isFormUpload(head, hostBucket)
              ? formUploads.handle(exchange, head, hostBucket)
              : authenticateAndRoute(exchange, head, hostBucket);
        })
        .onFailure(_ -> exchange.setBucket(VirtualHosts.targetBucket(head, hostBucket)));
  }

  /// Recognizes a token, and a browser that asks for the start page.
  private static boolean isForRestPort(S3RequestHead head) {
    return head.headers().getOrDefault("authorization", "").startsWith("Bearer ")
        || (head.path().equals("/")
            && !S3Authenticator.isSigned(head)
            && head.headers().getOrDefault("accept", "").startsWith("text/html"));
  }

  private Future<Void> authenticateAndRoute(
      S3Exchange exchange, S3RequestHead head, @Nullable String hostBucket) {
    exchange.setClaimedOperation(() -> S3OperationParser.parse(head, hostBucket));
    var path = String.valueOf(exchange.request().path());
    var login = authenticator.authenticate(exchange.loginAttempt(), head, path, hostBucket);
    return UnauthorizedBody.holdDuring(exchange, login)
        .map(AuthenticatedRequest::withNormalizedOptions)
        .compose(authenticated -> {
          var operation = S3OperationParser.parse(authenticated.head(), hostBucket);
          return schedule(exchange, authenticated, operation)
              .compose(current ->
                  UnauthorizedBody.holdDuring(exchange, authorize(exchange, current, operation)))
              .onFailure(_ -> {
                // SDKs look up the region of a bucket with an anonymous HeadBucket.
                if (operation instanceof S3Operation.HeadBucket) {
                  exchange.addResponseHeader(BucketHandlers.REGION_HEADER, region.reportedTo(head));
                }
              })
              .compose(
                  context -> withBodyMemory(context, operation, () -> route(context, operation)));
        });
  }

  /// Waits for the turn of a request without a body, and returns its caller's rights at that time.
  /// Other requests wait later, when their body has memory.
  private Future<AuthenticatedRequest> schedule(
      S3Exchange exchange, AuthenticatedRequest authenticated, S3Operation operation) {
    var user = authenticated.principal().user();
    exchange.idleTracker().setTenant(user);
    exchange.turns().assign(user, laneOf(exchange, operation));
    var turn = hasBody(exchange, operation) ? Future.succeededFuture() : exchange.turns().acquire();
    if (turn.isComplete()) {
      return turn.map(authenticated);
    }
    exchange.request().resume();
    return turn.compose(_ -> authenticator.refresh(authenticated));
  }

  private Lane laneOf(S3Exchange exchange, S3Operation operation) {
    return switch (operation) {
      case S3Operation.GetObject _,
          S3Operation.PutObject _,
          S3Operation.UploadPart _,
          S3Operation.CopyObject _,
          S3Operation.UploadPartCopy _,
          S3Operation.DeleteObject _,
          S3Operation.HeadBucket _,
          S3Operation.GetBucketLocation _ ->
          Lane.OBJECT;
      case S3Operation.CreateUpload _,
          S3Operation.AbortUpload _,
          S3Operation.GetObjectTagging _,
          S3Operation.PutObjectTagging _,
          S3Operation.PutObjectRetention _ ->
          Lane.METADATA;
      // A tree copies the parts, which would keep the few turns of listings for minutes.
      case S3Operation.CompleteUpload complete
          when treeBuckets.contains(complete.bucket())
              || GatewayMemoryLimiter.bufferedBytes(exchange.request())
                  <= BufferedRequestBody.MAX_INLINE_BYTES ->
          Lane.METADATA;
      default -> Lane.BULK;
    };
  }

  @Override
  public Future<Void> withBodyMemory(
      S3RequestContext context, S3Operation operation, Supplier<Future<Void>> work) {
    var exchange = context.exchange();
    if (operation instanceof S3Operation.PutObject || operation instanceof S3Operation.UploadPart) {
      // An upload takes a turn only to wait for the work that its tenant has left behind.
      var turns = exchange.turns();
      turns.assign(context.caller(), Lane.OBJECT);
      return UploadBuffering.run(
          exchange.request(),
          exchange.idleTracker(),
          context.caller(),
          exchange::throttleBody,
          () -> turns.acquire().andThen(_ -> turns.release()).compose(_ -> work.get()));
    }
    if (operation instanceof S3Operation.CopyObject
        || operation instanceof S3Operation.UploadPartCopy) {
      exchange.turns().release();
    }
    // Other operations discard their body.
    long bodyBytes =
        hasBody(exchange, operation) ? GatewayMemoryLimiter.bufferedBytes(exchange.request()) : 0;
    return UploadBuffering.runReserved(
        exchange.request(), exchange.idleTracker(), context.caller(), bodyBytes, work);
  }

  @Override
  public Future<S3RequestContext> authorize(
      S3Exchange exchange, AuthenticatedRequest authenticated, S3Operation operation) {
    exchange.setOperation(operation);
    corsFilter.checkOperation(exchange, operation);
    exchange.onAuthorizationExpired(() ->
        authenticator
            .refresh(authenticated)
            .compose(current -> authorize(exchange, current, operation)));
    return loadDocuments(authenticated, operation)
        .compose(bucketDocuments -> {
          var context = new S3RequestContext(exchange, authenticated, bucketDocuments);
          return Future.succeededFuture()
              .compose(_ -> accessControl.authorize(context, operation))
              .onFailure(cause -> audit.recordEnded(context, operation, Future.failedFuture(cause)))
              .compose(_ -> VersionStateHeaders.loadRules(documents, context, operation))
              .map(_ ->
                  exchange.access().namesStorageClass()
                      ? context.withHeader(StoredHeaders.STORAGE_CLASS, StorageClass.STANDARD)
                      : context);
        });
  }

  /// Decides on an operation with the present rights of a running request's caller.
  private Future<BucketDocuments> authorizeAgain(S3RequestContext context, S3Operation operation) {
    return authenticator
        .refresh(context.authenticated())
        .compose(current ->
            loadDocuments(current, operation)
                .compose(stored ->
                    accessControl
                        .authorize(
                            new S3RequestContext(context.exchange(), current, stored), operation)
                        .map(stored)));
  }

  private Future<BucketDocuments> loadDocuments(
      AuthenticatedRequest request, S3Operation operation) {
    var bucket = operation.bucket();
    return documents
        .loader()
        .compilePolicies(request.principal())
        .compose(_ ->
            bucket == null ? Future.succeededFuture(BucketDocuments.NONE) : documents.get(bucket));
  }

  @Override
  public Future<Void> route(S3RequestContext context, S3Operation operation) {
    return audit.run(context, operation, () -> runHandler(context, operation));
  }

  private Future<Void> runHandler(S3RequestContext context, S3Operation operation) {
    context.exchange().requireConnected();
    var client = context.exchange().client();
    RequestEncryption.validate(
        context.head(), operation, client.secure() || client.isLoopback(), treeBuckets::contains);
    if (!hasBody(context.exchange(), operation)) {
      context.exchange().request().resume();
    }
    var bucket = operation.bucket();
    if (bucket != null && treeBuckets.contains(bucket) && !isSameForTrees(operation)) {
      return treeHandlers.handle(context, operation);
    }
    if (operation instanceof S3Operation.CopyObject copy
        && treeBuckets.contains(copy.source().bucket())) {
      return treeCopyHandlers.copyObject(context, copy);
    }
    if (operation instanceof S3Operation.UploadPartCopy copy
        && treeBuckets.contains(copy.source().bucket())) {
      return treeCopyHandlers.copyPart(context, copy, copy.bucket(), copy.key());
    }
    var handled = handle(context, operation);
    return isRead(operation)
        ? handled.recover(cause -> retryAsTree(context, operation, cause))
        : handled;
  }

  /// Returns whether the operation is answered from the documents, which trees have as well.
  private static boolean isSameForTrees(S3Operation operation) {
    return operation instanceof S3Operation.BucketAccess
        || operation instanceof S3Operation.BucketCors
        || operation instanceof S3Operation.Notification
        || operation instanceof S3Operation.GetBucketTagging
        || operation instanceof S3Operation.PutBucketTagging
        || operation instanceof S3Operation.DeleteBucketTagging
        || operation instanceof S3Operation.GetObjectLockConfiguration
        || operation instanceof S3Operation.PutObjectLockConfiguration
        || operation instanceof S3Operation.GetObjectRetention
        || operation instanceof S3Operation.PutObjectRetention
        || operation instanceof S3Operation.GetObjectLegalHold
        || operation instanceof S3Operation.PutObjectLegalHold;
  }

  private static boolean isRead(S3Operation operation) {
    return operation instanceof S3Operation.HeadBucket
        || operation instanceof S3Operation.GetObject
        || operation instanceof S3Operation.ListObjectsV1
        || operation instanceof S3Operation.ListObjectsV2;
  }

  /// Retries a read of an unknown bucket, because a new tree may not be cached yet. The read is
  /// authorized again, because the keys of a tree have aliases.
  private Future<Void> retryAsTree(
      S3RequestContext context, S3Operation operation, Throwable cause) {
    var bucket = operation.bucket();
    if (bucket == null
        || cause instanceof S3GatewayException
        || !KintsugiException.from(cause).is(FailureReason.BUCKET)) {
      return Future.failedFuture(cause);
    }
    return treeBuckets
        .load()
        .compose(_ ->
            treeBuckets.contains(bucket)
                ? accessControl
                    .authorize(context, operation)
                    .compose(_ -> treeHandlers.handle(context, operation))
                : Future.failedFuture(cause));
  }

  private Future<Void> handle(S3RequestContext context, S3Operation operation) {
    return switch (operation) {
      case S3Operation.BucketAccess access -> bucketAccessHandlers.handle(context, access);
      case S3Operation.GetObjectAcl get -> objectAclHandlers.get(context, get);
      case S3Operation.PutObjectAcl put -> objectAclHandlers.put(context, put);
      case S3Operation.ListBuckets _ -> bucketHandlers.list(context);
      case S3Operation.CreateBucket create -> bucketHandlers.create(context, create);
      case S3Operation.HeadBucket(var bucket) -> bucketHandlers.head(context, bucket);
      case S3Operation.DeleteBucket(var bucket) -> bucketHandlers.delete(context, bucket);
      case S3Operation.BucketCors cors -> corsHandlers.handle(context, cors);
      case S3Operation.Notification notification ->
          notificationHandlers.handle(context, notification);
      case S3Operation.GetBucketLocation(var bucket) -> bucketHandlers.getLocation(context, bucket);
      case S3Operation.GetBucketLifecycle(var bucket) -> lifecycleHandlers.get(context, bucket);
      case S3Operation.PutBucketLifecycle(var bucket) -> lifecycleHandlers.put(context, bucket);
      case S3Operation.DeleteBucketLifecycle(var bucket) ->
          lifecycleHandlers.delete(context, bucket);
      case S3Operation.GetBucketVersioning(var bucket) -> versioningHandlers.get(context, bucket);
      case S3Operation.PutBucketVersioning(var bucket) -> versioningHandlers.put(context, bucket);
      case S3Operation.GetBucketSetting get -> bucketHandlers.getSetting(context, get);
      case S3Operation.GetBucketEncryption _ -> encryptionHandlers.get(context);
      case S3Operation.PutBucketEncryption(var bucket) -> encryptionHandlers.put(context, bucket);
      case S3Operation.DeleteBucketEncryption(var bucket) ->
          encryptionHandlers.delete(context, bucket);
      case S3Operation.GetBucketTagging _ -> taggingHandlers.getBucketTags(context);
      case S3Operation.PutBucketTagging(var bucket) ->
          taggingHandlers.putBucketTags(context, bucket);
      case S3Operation.DeleteBucketTagging(var bucket) ->
          taggingHandlers.deleteBucketTags(context, bucket);
      case S3Operation.GetObjectTagging get -> getHandlers.getTags(context, get);
      case S3Operation.PutObjectTagging put -> taggingHandlers.putObjectTags(context, put);
      case S3Operation.DeleteObjectTagging delete ->
          taggingHandlers.deleteObjectTags(context, delete);
      case S3Operation.GetObjectLockConfiguration _ -> lockHandlers.getConfiguration(context);
      case S3Operation.PutObjectLockConfiguration(var bucket) ->
          lockHandlers.putConfiguration(context, bucket);
      case S3Operation.GetObjectRetention get -> lockHandlers.getRetention(context, get);
      case S3Operation.PutObjectRetention put -> lockHandlers.putRetention(context, put);
      case S3Operation.GetObjectLegalHold get -> lockHandlers.getLegalHold(context, get);
      case S3Operation.PutObjectLegalHold put -> lockHandlers.putLegalHold(context, put);
      case S3Operation.ListObjectsV1 list -> listHandlers.listV1(context, list);
      case S3Operation.ListObjectsV2 list -> listHandlers.listV2(context, list);
      case S3Operation.ListObjectVersions list -> listHandlers.listVersions(context, list);
      case S3Operation.GetObject get -> getHandlers.get(context, get);
      case S3Operation.GetObjectAttributes get -> getHandlers.getAttributes(context, get);
      case S3Operation.PutObject put -> putHandlers.putObject(context, put);
      case S3Operation.UploadPart put -> putHandlers.uploadPart(context, put);
      case S3Operation.CopyObject copy -> copyHandlers.copyObject(context, copy);
      case S3Operation.UploadPartCopy copy -> copyHandlers.copyPart(context, copy);
      case S3Operation.DeleteObject delete -> deleteHandlers.deleteObject(context, delete);
      case S3Operation.DeleteObjects(var bucket) -> deleteHandlers.deleteObjects(context, bucket);
      case S3Operation.CreateUpload create ->
          getHandlers
              .requireUploadCondition(context, create)
              .compose(_ -> multipartHandlers.create(context, create));
      case S3Operation.CompleteUpload complete -> multipartHandlers.complete(context, complete);
      case S3Operation.AbortUpload abort -> multipartHandlers.abort(context, abort);
      case S3Operation.ListParts list -> multipartHandlers.listParts(context, list);
      case S3Operation.ListUploads list -> multipartHandlers.listUploads(context, list);
    };
  }

  private static boolean hasBody(S3Exchange exchange, S3Operation operation) {
    var method = exchange.request().method().name();
    return (method.equals("PUT") || method.equals("POST"))
        && !(operation instanceof S3Operation.CopyObject
            || operation instanceof S3Operation.UploadPartCopy
            || operation instanceof S3Operation.CreateUpload);
  }
}
