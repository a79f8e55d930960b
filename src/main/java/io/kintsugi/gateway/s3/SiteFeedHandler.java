package io.kintsugi.gateway.s3;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.access.SiteAccessContract.ExportIdentities;
import io.kintsugi.contract.importer.ReplicaRestoreContract;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.AdmitPeer;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.FeedPage;
import io.kintsugi.contract.importer.SiteFeedContract.Handover;
import io.kintsugi.contract.importer.SiteFeedContract.PeerGrant;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaReport;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.s3.auth.S3Authenticator;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.http.UnauthorizedBody;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.web.TenantScheduler.Lane;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/// Serves the calls of [SiteFeedContract] to the holder of the site key, who is not trusted.
///
/// A call keeps its turn while it waits for changes, which bounds the number of waiting calls.
final class SiteFeedHandler {
  private static final String PREFIX = "/" + SiteFeedContract.PATH;
  private static final String OPERATION = "Replicate";
  private static final String MALFORMED = "The replication call is malformed.";
  private static final int MAX_REQUEST_TOKENS = 20_000;

  /// A hint from another node can be lost.
  private static final Duration RECHECK = Duration.ofSeconds(3);

  private final RuntimeEnvironment env;
  private final S3Authenticator authenticator;
  private final Set<Promise<Void>> waiting = new HashSet<>();

  SiteFeedHandler(RuntimeEnvironment env, S3Authenticator authenticator) {
    this.env = env;
    this.authenticator = authenticator;
    env.bus()
        .subscribe(
            CatalogNotificationContract.EVENTS_AVAILABLE,
            _ -> Set.copyOf(waiting).forEach(Promise::tryComplete));
  }

  static boolean accepts(S3RequestHead head) {
    return head.method().equals("POST") && head.path().startsWith(PREFIX);
  }

  Future<Void> handle(S3Exchange exchange, S3RequestHead head) {
    exchange.trace().describe(OPERATION, null, null);
    var path = String.valueOf(exchange.request().path());
    var login = authenticator.authenticate(exchange.loginAttempt(), head, path, null);
    return UnauthorizedBody.holdDuring(exchange, login)
        .compose(caller -> {
          requireAllowed(caller.principal().isSite(), "Only a replica's key can make this call.");
          exchange.setOperationName(OPERATION);
          exchange.idleTracker().setTenant(caller.principal().user());
          // A waiting call would halve every tenant's share of the bulk lane.
          var lane = head.path().endsWith("/changes") ? Lane.MANAGEMENT : Lane.BULK;
          exchange.turns().assign(caller.principal().user(), lane);
          exchange.onAuthorizationExpired(() -> authenticator.refresh(caller));
          return route(new S3RequestContext(exchange, caller, BucketDocuments.NONE));
        })
        .compose(response -> exchange.turns().compute(() -> JsonCodec.encode(response)))
        .onSuccess(json -> exchange.respond(200, "application/json", json))
        .recover(cause -> Future.failedFuture(explain(exchange, cause)))
        .mapEmpty();
  }

  private Future<? extends Record> route(S3RequestContext context) {
    var peer = requireNonNullElse(context.head().param("site"), "");
    requireValid(peer.matches("[\\w-]{1,64}"));
    return switch (context.head().path().substring(PREFIX.length())) {
      case "changes" ->
          read(context, PollChanges.class).compose(poll -> poll(context.exchange(), peer, poll));
      case "histories" ->
          forward(
              context,
              peer,
              SiteFeedContract.READ_SITE_HISTORIES,
              (request, grant) -> {
                requireValid(request.bucket() != null && request.after() != null);
                requireCursor(request.cursor());
                requireAllowed(
                    SiteFeedContract.isInScope(grant.buckets(), request.bucket()),
                    "The invitation does not include this bucket.");
                return request;
              });
      case "buckets" ->
          forward(
              context,
              peer,
              SiteBucketContract.EXPORT_SITE_BUCKETS,
              (request, grant) -> {
                requireValid(request.after() != null);
                return new ExportSiteBuckets(grant.buckets(), request.names(), request.after());
              });
      case "identities" ->
          forward(
              context,
              peer,
              SiteAccessContract.EXPORT_IDENTITIES,
              (_, grant) -> {
                requireAllowed(grant.identities(), "The invitation does not include identities.");
                return new ExportIdentities(grant.buckets());
              });
      case "restore" -> {
        context.exchange().excludeFromMetrics();
        yield forward(context, peer, ReplicaRestoreContract.REPORT_LOAN, (report, _) -> report);
      }
      case "handover" ->
          read(context, Handover.class)
              .compose(request -> {
                requireValid(peer.equals(request.peerId()) && request.invitation() != null);
                requireValid(request.reached() != null && request.cursor() != null);
                requireCursor(request.reached());
                requireCursor(request.cursor());
                return env.bus().request(SiteFeedContract.ACCEPT_HANDOVER, request);
              });
      default -> throw S3GatewayException.notImplemented("This release does not know the call.");
    };
  }

  /// Passes the request on after `restriction` has confined it to what the peer may read.
  private <Q extends Record, A extends Record> Future<A> forward(
      S3RequestContext context,
      String peer,
      RpcMethod<Q, A> method,
      BiFunction<Q, PeerGrant, Q> restriction) {
    return read(context, method.requestType())
        .compose(request ->
            admit(new AdmitPeer(peer, null, null)).map(grant -> restriction.apply(request, grant)))
        .compose(request -> env.bus().request(method, request));
  }

  private Future<PeerGrant> admit(AdmitPeer call) {
    return env.bus().request(SiteFeedContract.ADMIT_PEER, call);
  }

  private Future<FeedPage> poll(S3Exchange exchange, String peer, PollChanges request) {
    requireValid(request.report() != null);
    var sent = request.report();
    requireCursor(request.cursor());
    var time = sent.completeUpTo();
    requireValid(sent.details() == null || sent.details().queued() >>> 56 == 0);
    requireValid(sent.backlog() >>> 56 == 0 && (time == null || time.getEpochSecond() >= 0));
    if (time != null && time.isAfter(exchange.now())) {
      time = sent.backlog() == 0 ? exchange.now() : null;
    }
    var report =
        new ReplicaReport(
            time,
            sent.backlog(),
            sent.problem() == null ? null : UntrustedText.sanitize(sent.problem()),
            sent.details());
    long waitMillis = Math.clamp(request.waitMillis(), 0, SiteFeedContract.MAX_WAIT.toMillis());
    long deadlineNanos = env.nanos() + waitMillis * 1_000_000;
    return admit(new AdmitPeer(peer, report, request.cursor()))
        .onSuccess(_ -> exchange.excludeFromMetrics())
        .compose(grant -> awaitChanges(exchange, grant, request.cursor(), deadlineNanos))
        .compose(page -> exchange.requireStillAuthorized().map(page));
  }

  /// Reads after each hint and at the deadline, and skips the changes that do not concern the peer.
  private Future<FeedPage> awaitChanges(
      S3Exchange exchange, PeerGrant grant, @Nullable FeedCursor cursor, long deadlineNanos) {
    exchange.requireConnected();
    long leftNanos = deadlineNanos - env.nanos();
    Promise<Void> woken = Promise.promise();
    var pause = Duration.ofNanos(Math.clamp(leftNanos, 0, RECHECK.toNanos()));
    var timer = env.after(pause.plusMillis(1), woken::tryComplete);
    waiting.add(woken);
    woken.future().andThen(_ -> waiting.remove(woken)).onComplete(_ -> timer.cancel());
    exchange.onDisconnect(woken::tryComplete);
    return env.bus()
        .request(SiteFeedContract.READ_SITE_CHANGES, new ReadSiteChanges(cursor, grant.buckets()))
        .compose(read ->
            read.bringsNoNews() && leftNanos > 0
                ? woken
                    .future()
                    .compose(_ -> awaitChanges(exchange, grant, read.next(), deadlineNanos))
                : Future.succeededFuture(new FeedPage(grant.siteId(), grant.role(), read)))
        .andThen(_ -> woken.tryComplete());
  }

  private <T> Future<T> read(S3RequestContext context, Class<T> type) {
    return BufferedRequestBody.parse(
        env,
        context,
        SiteFeedContract.MAX_REQUEST_BYTES,
        /* verifyChecksum= */ true,
        json -> {
          try {
            return JsonCodec.decodeUntrusted(json, type, MAX_REQUEST_TOKENS);
          } catch (IllegalArgumentException _) {
            throw S3GatewayException.invalidRequest(MALFORMED);
          }
        });
  }

  private static void requireCursor(@Nullable FeedCursor cursor) {
    requireValid(cursor == null || cursor.hasValidForm());
  }

  private static void requireValid(boolean condition) {
    if (!condition) {
      throw S3GatewayException.invalidRequest(MALFORMED);
    }
  }

  private static void requireAllowed(boolean condition, String message) {
    if (!condition) {
      throw S3GatewayException.accessDenied(message);
    }
  }

  /// Gives the peer the code and the text of a refusal. A change of the lease holder is none.
  private static Throwable explain(S3Exchange exchange, Throwable cause) {
    if (!(cause instanceof KintsugiException failure) || !failure.is(FailureCode.CONFLICT)) {
      return cause;
    }
    exchange.addResponseHeader(
        SiteFeedContract.PROBLEM_HEADER, failure.detail(SiteProblemCode.DETAIL));
    return failure.is(FailureReason.LEASE)
        ? S3GatewayException.of(S3ErrorCode.SERVICE_UNAVAILABLE)
        : S3GatewayException.of(S3ErrorCode.OPERATION_ABORTED, failure.text());
  }
}
