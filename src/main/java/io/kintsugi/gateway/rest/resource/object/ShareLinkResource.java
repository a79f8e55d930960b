package io.kintsugi.gateway.rest.resource.object;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.ShareLinkContract.SharedObject;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.ErrorResponse;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.BucketAccessLoader;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/// REST endpoints to create a link to one object, and to download with it.
///
/// A download is authorized as if the link's creator had asked for it at that moment, from the
/// recipient's address. The link is in the query, which is neither logged nor traced.
public final class ShareLinkResource {
  private static final String DOWNLOAD = "/api/v1/shared";
  private static final Duration MAX_LIFETIME = Duration.ofDays(7);

  /// That of a session, because the identity provider does not report that it has disabled someone.
  private static final Duration MAX_EXTERNAL_LIFETIME = Duration.ofHours(12);

  private final RuntimeEnvironment env;
  private final TokenAuthenticator authenticator;
  private final BucketAccessLoader accessLoader;
  private final AuditRecorder audit;
  private final ObjectResource objects;
  private final TreeContentResource trees;

  public ShareLinkResource(RuntimeEnvironment env, TokenAuthenticator authenticator) {
    this.env = env;
    this.authenticator = authenticator;
    accessLoader = new BucketAccessLoader(env, authenticator.proxies());
    audit = new AuditRecorder(env, "rest");
    objects = new ObjectResource(env);
    trees = new TreeContentResource(env);
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/api/v1/buckets/{name}/share", this::shareObject),
        RestRoute.post("/api/v1/trees/{name}/share", this::shareTreeFile),
        RestRoute.get(DOWNLOAD, this::download));
  }

  private Future<RestResponse> shareObject(RestRequest request) {
    var object = ObjectResource.requireVersion(request);
    var expires = readExpiry(request);
    return env.bus()
        .request(CatalogContract.HEAD_OBJECT, object)
        .compose(head -> {
          request.access().requireObjectAccess(head.info().attributes());
          DataKey.verifyCustomerKey(null, head.bucket(), head.key(), head.info().headers());
          return issue(
              request,
              new SharedObject(
                  head.bucket(), head.key(), object.versionId(), head.versionId(), null, expires));
        });
  }

  private Future<RestResponse> shareTreeFile(RestRequest request) {
    var tree = request.bucket();
    var key = ContentRequests.requireKey(request);
    var expires = readExpiry(request);
    return env.bus()
        .request(TreeContract.FIND_ENTRY, new TreeContract.FindEntry(tree, key))
        .compose(found -> {
          request.access().requireLinkTarget(found.entry(), found.asOf() != null);
          return issue(
              request, new SharedObject(tree, key, null, null, found.entry().etag(), expires));
        });
  }

  /// A link does not outlast its creator's token.
  private Instant readExpiry(RestRequest request) {
    long lifetimeMillis =
        request.body(body -> {
          long millis = requireNonNullElse(body.durationMillis("expires_in"), 0L);
          if (millis < 1_000 || millis > MAX_LIFETIME.toMillis()) {
            body.reject("expires_in", "must be between 1s and 7d");
          }
          return millis;
        });
    var creator = requireNonNull(request.principal());
    if (Principal.isExternal(creator.user())) {
      lifetimeMillis = Math.min(lifetimeMillis, MAX_EXTERNAL_LIFETIME.toMillis());
    }
    var requested = env.clock().instant().plusMillis(lifetimeMillis);
    var limit = creator.expires();
    return limit != null && limit.isBefore(requested) ? limit : requested;
  }

  private Future<RestResponse> issue(RestRequest request, SharedObject object) {
    var creator = requireNonNull(request.principal());
    var expiresAt = ResponseEnvelope.time(object.expires());
    var path = object.bucket() + "/" + object.key();
    var target =
        AuditRecorder.objectTarget(path, object.versionId(), false) + " expires_at=" + expiresAt;
    var client = authenticator.proxies().clientOf(request.http());
    return authenticator
        .issueShareLink(request.http(), creator, object)
        .compose(link ->
            audit
                .recordEvent(creator, client, "createShareLink", target, AuditRecorder.OK)
                .map(link))
        .map(link ->
            RestResponse.data(
                JsonObject.of(
                    "path", DOWNLOAD + "?link=" + link.secret(), "expires_at", expiresAt)));
  }

  private Future<RestResponse> download(RestRequest request) {
    return authenticator
        .openShareLink(request.query(query -> query.requiredText("link")))
        .compose(link -> download(request, link.object(), requireNonNull(link.creator())))
        .recover(cause -> explain(request, KintsugiException.from(cause)));
  }

  private Future<RestResponse> download(
      RestRequest request, SharedObject object, Principal creator) {
    request.trace().identify(creator);
    request.trace().describe("readSharedObject", object.bucket(), object.key());
    AccessPolicy.requireConfirmed(creator);
    boolean isTree = object.contentId() == null;
    return accessLoader
        .load(request.http(), creator, object.bucket(), isTree)
        .compose(loaded -> {
          var access = loaded.access();
          return access
              .authorize(access.action(S3Action.GET_OBJECT, object.key(), object.versionId()))
              .map(loaded);
        })
        .compose(loaded -> {
          request.onAuthorized(loaded);
          return isTree
              ? trees.download(request, object.bucket(), object.key(), object.fileEtag())
              : objects.download(
                  request,
                  new HeadObject(object.bucket(), object.key(), object.versionId()),
                  object.contentId());
        });
  }

  /// The recipient learns nothing about the creator or the store. A browser gets a sentence instead
  /// of JSON.
  private static Future<RestResponse> explain(RestRequest request, KintsugiException failure) {
    boolean ended =
        failure.is(FailureCode.AUTH_ERROR)
            || failure.is(FailureCode.FORBIDDEN)
            || failure.is(FailureCode.NOT_FOUND);
    if (!ended) {
      return Future.failedFuture(
          KintsugiException.of(failure.code(), "The file cannot be read as requested right now")
              .withCause(failure));
    }
    var refusal =
        KintsugiException.forbidden(
            "This link has expired or is no longer valid. Ask its sender for a new one.");
    request.explain(failure);
    return requireNonNullElse(request.header("Accept"), "").contains("text/html")
        ? Future.succeededFuture(
            new RestResponse.Text(
                ErrorResponse.of(refusal).status(), "text/plain; charset=utf-8", refusal.text()))
        : Future.failedFuture(refusal);
  }
}
