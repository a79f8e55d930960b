package io.kintsugi.gateway.rest.resource.object;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.retention.MoveScope;
import io.kintsugi.contract.retention.ObjectMoveContract;
import io.kintsugi.contract.retention.ObjectMoveContract.EndMove;
import io.kintsugi.contract.retention.ObjectMoveContract.LeftObject;
import io.kintsugi.contract.retention.ObjectMoveContract.Move;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveCaller;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveId;
import io.kintsugi.contract.retention.ObjectMoveContract.NewMove;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// REST endpoints that rename or move objects within a bucket. A move shows the names of objects,
/// so only the credential that has started it and administrators can see it.
public final class ObjectMoveResource {
  private static final String MOVES = "/api/v1/buckets/{name}/moves";
  private static final int ACCEPTED = 202;

  private final RuntimeEnvironment env;
  private final TokenAuthenticator authenticator;
  private final AuditRecorder audit;

  public ObjectMoveResource(RuntimeEnvironment env, TokenAuthenticator authenticator) {
    this.env = env;
    this.authenticator = authenticator;
    audit = new AuditRecorder(env, "rest");
  }

  /// Begins to authorize the pages of running moves.
  public void serveRunningMoves() {
    var authorizer = new MoveAuthorizer(env, authenticator);
    env.bus().handle(ObjectMoveContract.AUTHORIZE_MOVE_PAGE, authorizer::authorize);
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post(MOVES, this::start),
        RestRoute.get(
            MOVES + "/{id}", request -> find(request).map(move -> RestResponse.data(toJson(move)))),
        RestRoute.delete(MOVES + "/{id}", this::cancel));
  }

  private Future<RestResponse> start(RestRequest request) {
    var bucket = ObjectResource.requireUserBucket(request);
    var scope =
        request.body(body ->
            MoveScope.parse(
                body.textOrEmpty("source"),
                body.textOrEmpty("target"),
                body.textsOrEmpty("names"),
                body.isSet("overwrite")));
    var principal = requireNonNull(request.principal());
    var access = request.access();
    MoveAuthorizer.requireScope(access, scope);
    var connection = MoveAuthorizer.describeConnection(access);
    Future<Void> readable =
        MoveScope.namesFolder(scope.source())
            ? Future.succeededFuture()
            : access.authorize(access.action(S3Action.GET_OBJECT, scope.source(), null));
    return readable
        .compose(_ -> authenticator.delegate(request.http(), principal, bucket))
        .map(secret ->
            new MoveCaller(principal.user(), principal.credentialId(), secret, connection))
        .compose(caller ->
            env.bus().request(ObjectMoveContract.START_MOVE, new NewMove(bucket, scope, caller)))
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.NOT_FOUND) && !access.mayListKey()
                    ? KintsugiException.forbidden("Access denied: you may not move this object.")
                    : cause))
        .compose(move -> record(request, "startMove", move))
        .map(move -> new RestResponse.Data(ACCEPTED, toJson(move), Map.of()));
  }

  private Future<RestResponse> cancel(RestRequest request) {
    return find(request)
        .compose(
            move -> env.bus().request(ObjectMoveContract.END_MOVE, new EndMove(move.id(), null)))
        .compose(move -> record(request, "cancelMove", move))
        .map(move -> RestResponse.data(toJson(move)));
  }

  private Future<Move> find(RestRequest request) {
    var credentialId = requireNonNull(request.principal()).credentialId();
    return env.bus()
        .request(ObjectMoveContract.GET_MOVE, new MoveId(request.bucket(), request.taskId()))
        .map(move -> {
          if (!request.isFromAdministrator() && !move.credentialId().equals(credentialId)) {
            throw KintsugiException.notFound("The bucket has no such move.");
          }
          return move;
        });
  }

  private Future<Move> record(RestRequest request, String action, Move move) {
    var scope = move.scope();
    var target =
        "id=%s overwrite=%s names=%s /%s/%s to=%s"
            .formatted(
                move.id().id(),
                scope.overwrite(),
                scope.names().size(),
                move.id().bucket(),
                scope.source(),
                scope.target());
    var client = authenticator.proxies().clientOf(request.http());
    return audit
        .recordEvent(requireNonNull(request.principal()), client, action, target, AuditRecorder.OK)
        .map(move);
  }

  private static JsonObject toJson(Move move) {
    var scope = move.scope();
    return JsonObject.of("id", move.id().id(), "bucket", move.id().bucket())
        .put("source", scope.source())
        .put("target", scope.target())
        .put("names", scope.names())
        .put("overwrite", scope.overwrite())
        .put("state", move.state().label())
        .put("error", move.error())
        .put("started", move.started())
        .put("finished", move.finished())
        .put("versioned", move.versioned())
        .put("moved", move.moved())
        .put("left", move.countLeft())
        .put("left_by_reason", new TreeMap<>(move.leftCounts()))
        .put("left_objects", move.leftObjects().stream().map(ObjectMoveResource::toJson).toList());
  }

  private static JsonObject toJson(LeftObject object) {
    return JsonObject.of(
        "key", object.key(), "reason", object.reason().label(), "message", object.message());
  }
}
