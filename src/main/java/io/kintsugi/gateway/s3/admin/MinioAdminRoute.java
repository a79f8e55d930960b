package io.kintsugi.gateway.s3.admin;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.AccessContract.ListUsers;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.StorableText;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.web.auth.IdentityAuditActions;
import io.vertx.core.Future;
import io.vertx.core.json.jackson.DatabindCodec;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// One call of MinIO's admin API.
///
/// @param action the id of the REST operation that does the same, if any, for the audit log
/// @param encrypted whether the bodies of the request and the response are encrypted
/// @param handler returns a text, what to send as JSON, or null for no body
record MinioAdminRoute(
    String method,
    String name,
    String action,
    boolean encrypted,
    Function<Call, Future<?>> handler) {
  /// The detail of a failure that holds MinIO's code for it, on which clients branch.
  static final String CODE = "minio_code";

  private static final String SET_SECRET = "setUserSecret";

  /// A request of the administrator.
  ///
  /// @param rootKey the access key with which it was signed
  record Call(S3RequestHead head, String body, String rootKey) {
    Call {
      if (!head.params().stream().allMatch(param -> StorableText.isValid(param.value()))) {
        throw KintsugiException.invalid("A parameter " + StorableText.RULE + ".");
      }
    }

    /// Returns an empty text for an absent parameter.
    String param(String name) {
      return requireNonNullElse(head.param(name), "");
    }

    Creator creator() {
      return new Creator(Principal.ADMIN_USER, rootKey, null);
    }

    List<String> params(String name) {
      return head.params().stream()
          .filter(param -> param.name().equals(name))
          .map(S3RequestHead.Param::value)
          .toList();
    }

    JsonNode json() {
      try {
        var json = DatabindCodec.mapper().readTree(body);
        if (!StorableText.isValid(json)) {
          throw KintsugiException.invalid("The body " + StorableText.RULE + ".");
        }
        return json;
      } catch (JsonProcessingException _) {
        throw KintsugiException.invalid("The body is not valid JSON.");
      }
    }

    @Override
    public String toString() {
      return "Call[" + head.path() + "]";
    }
  }

  /// Names what a call does for the audit log. Adding a user that exists sets its secret and state.
  Future<List<String>> findAuditActions(MessageBus bus, Call call) {
    if (!name.equals("add-user")) {
      return Future.succeededFuture(auditActions(call));
    }
    var disabled = toDisabled(call.json().path("status").asText("enabled"));
    var wanted = new ListUsers(List.of(AccessSyntax.toUserName(call.param("accessKey"))));
    return bus.request(AccessContract.LIST_USERS, wanted)
        .map(found -> {
          if (found.users().isEmpty()) {
            return List.of(action);
          }
          return disabled == null || disabled == found.users().getFirst().identity().disabled()
              ? List.of(SET_SECRET)
              : List.of(SET_SECRET, disabled ? "disableUser" : "enableUser");
        })
        .otherwise(List.of(action));
  }

  private List<String> auditActions(Call call) {
    return switch (name) {
      case "set-user-status", "set-group-status" ->
          IdentityAuditActions.of(action, toDisabled(call.param("status")), false);
      case "update-service-account" -> {
        var body = call.json();
        var disabled = toDisabled(body.path("newStatus").asText(""));
        yield IdentityAuditActions.of(action, disabled, body.hasNonNull("newPolicy"));
      }
      case "update-group-members" -> {
        var body = call.json();
        yield body.path("isRemove").asBoolean() && body.path("members").isEmpty()
            ? List.of("removeGroup")
            : IdentityAuditActions.of(action, null, true);
      }
      default -> List.of(action);
    };
  }

  private static @Nullable Boolean toDisabled(String status) {
    return switch (status) {
      case "on", "enabled" -> false;
      case "off", "disabled" -> true;
      default -> null;
    };
  }

  static MinioAdminRoute plain(String request, String action, Function<Call, Future<?>> handler) {
    var parts = request.split(" ", 2);
    return new MinioAdminRoute(parts[0], parts[1], action, false, handler);
  }

  static MinioAdminRoute encrypted(
      String request, String action, Function<Call, Future<?>> handler) {
    var parts = request.split(" ", 2);
    return new MinioAdminRoute(parts[0], parts[1], action, true, handler);
  }
}
