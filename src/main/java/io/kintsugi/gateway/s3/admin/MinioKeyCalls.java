package io.kintsugi.gateway.s3.admin;

import static io.kintsugi.gateway.s3.admin.MinioAdminRoute.encrypted;
import static io.kintsugi.gateway.s3.admin.MinioAdminRoute.plain;
import static io.kintsugi.gateway.s3.admin.MinioDirectory.reading;
import static io.kintsugi.gateway.s3.admin.MinioDirectory.using;
import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.authorization.MinioPolicyTranslator;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.RemoveCredential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.ReplaceKey;
import io.kintsugi.contract.access.IdentityContract.SetKeyDisabled;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.s3.admin.MinioAdminRoute.Call;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Translates `mc admin user svcacct` and `mc admin accesskey`.
final class MinioKeyCalls {
  /// A key has only a description, which holds MinIO's name before a colon.
  private static final Pattern NAMED = Pattern.compile("([\\w-]{1,32}):(?: |$)(.*)");

  private final MessageBus bus;

  MinioKeyCalls(MessageBus bus) {
    this.bus = bus;
  }

  List<MinioAdminRoute> routes() {
    var info = reading(bus, (call, all) -> describe(all.account(call.param("accessKey")), all));
    return List.of(
        encrypted("PUT add-service-account", "createS3Key", using(bus, this::add)),
        encrypted("POST update-service-account", "changeS3Key", using(bus, this::update)),
        encrypted("GET info-service-account", "listS3Keys", info),
        encrypted("GET info-access-key", "listS3Keys", info),
        encrypted(
            "GET list-service-accounts",
            "listS3Keys",
            reading(bus, (call, all) -> JsonObject.of("accounts", list(call.param("user"), all)))),
        encrypted(
            "GET list-access-keys-bulk", "listS3Keys", reading(bus, MinioKeyCalls::listByUser)),
        plain("DELETE delete-service-account", "removeS3Key", using(bus, this::remove)));
  }

  private Future<?> add(Call call, MinioDirectory all) {
    var body = call.json();
    var user = all.parent(body.path("targetUser").asText(""));
    var accessKey = textOf(body, "accessKey");
    if (accessKey != null
        && (accessKey.equals(call.rootKey()) || AccessSyntax.toUserName(accessKey).equals(user))) {
      throw KintsugiException.conflict(
          "A service account needs another access key than its user and the root user.");
    }
    var request =
        new CreateCredential(
            CredentialKind.S3_KEY,
            user,
            toDescription(body.path("name").asText(""), body.path("description").asText("")),
            null,
            user.equals(Principal.ADMIN_USER)
                ? Map.of(Principal.ALL_BUCKETS, GrantLevel.OWNER)
                : Map.of(),
            toExpiry(body.path("expiration")),
            toPolicy(body.path("policy"), user, call),
            new ChosenKey(accessKey, textOf(body, "secretKey")),
            call.creator(),
            null);
    return bus.request(AccessContract.CREATE_CREDENTIAL, request)
        .map(issued ->
            JsonObject.of(
                "credentials",
                new JsonObject()
                    .put("accessKey", issued.credential().id())
                    .put("secretKey", issued.secret())
                    .put("expiration", expiryOf(issued.credential()))));
  }

  private Future<?> remove(Call call, MinioDirectory all) {
    var key = all.account(call.param("accessKey"));
    var request = new RemoveCredential(CredentialKind.S3_KEY, key.id());
    return bus.request(AccessContract.REMOVE_CREDENTIAL, request).mapEmpty();
  }

  private Future<?> update(Call call, MinioDirectory all) {
    var body = call.json();
    var key = all.account(call.param("accessKey"));
    var old = describe(key, all);
    var status = body.path("newStatus").asText("");
    if (!status.matches("(on|off|enabled|disabled)?")) {
      throw KintsugiException.invalid("The status must be on or off.");
    }
    Future<?> replaced =
        body.size() == (body.has("newStatus") ? 1 : 0)
            ? Future.succeededFuture()
            : bus.request(
                IdentityContract.REPLACE_KEY,
                new ReplaceKey(
                    new ChosenKey(key.id(), textOf(body, "newSecretKey")),
                    toDescription(
                        body.path("newName").asText(old.getString("name")),
                        body.path("newDescription").asText(old.getString("description"))),
                    body.hasNonNull("newPolicy")
                        ? toPolicy(body.get("newPolicy"), key.user(), call)
                        : key.policy(),
                    body.hasNonNull("newExpiration")
                        ? toExpiry(body.get("newExpiration"))
                        : key.expires(),
                    call.creator()));
    return replaced.compose(_ ->
        status.isEmpty()
            ? Future.succeededFuture()
            : bus.request(
                    IdentityContract.SET_KEY_DISABLED,
                    new SetKeyDisabled(key.id(), !status.matches("on|enabled")))
                .mapEmpty());
  }

  private static @Nullable String textOf(JsonNode body, String field) {
    var text = body.path(field).asText("");
    return text.isEmpty() ? null : text;
  }

  private static String toDescription(String name, String description) {
    return name.isEmpty() ? description : (name + ": " + description).strip();
  }

  private static @Nullable String toPolicy(JsonNode policy, String user, Call call) {
    if (user.equals(Principal.ADMIN_USER)
        && !user.equals(call.rootKey())
        && MinioPolicyTranslator.usesUserName(policy.toString())) {
      throw KintsugiException.invalid(
          "The root user is named admin here, which changes the meaning of aws:username. Write the policy without it.");
    }
    if (MinioPolicyTranslator.isEmpty(policy)) {
      return null;
    }
    var document = MinioDirectory.translate(policy.toString());
    // Unlike that of a policy attachment, the output of mc has no place for a warning.
    if (!MinioPolicyTranslator.findOmissions(policy.toString()).isEmpty()) {
      throw KintsugiException.invalid(
          "A key cannot administer here. Remove the admin: and kms: actions from its policy, and use a token for those.");
    }
    return document;
  }

  /// MinIO writes the start of 1970, or of the year 1, for a key that does not expire.
  private static @Nullable Instant toExpiry(JsonNode time) {
    try {
      var expires =
          time.isTextual() ? OffsetDateTime.parse(time.asText()).toInstant() : Instant.EPOCH;
      return expires.isAfter(Instant.EPOCH) ? expires : null;
    } catch (DateTimeException _) {
      throw KintsugiException.invalid("The expiration is not a time.");
    }
  }

  private static String expiryOf(Credential key) {
    return requireNonNullElse(key.expires(), Instant.EPOCH).toString();
  }

  private static JsonObject describe(Credential key, MinioDirectory all) {
    var named = NAMED.matcher(key.description());
    return new JsonObject()
        .put("accessKey", key.id())
        .put("parentUser", all.nameOf(key.user()))
        .put("userType", "Service Account")
        .put("userProvider", "builtin")
        .put("accountStatus", key.disabled() ? "off" : "on")
        .put("impliedPolicy", key.policy() == null)
        .put("policy", key.policy() == null ? "" : MinioPolicyTranslator.sourceOf(key.policy()))
        .put("name", named.matches() ? named.group(1) : "")
        .put("description", named.matches() ? named.group(2) : key.description())
        .put("expiration", expiryOf(key));
  }

  private static List<JsonObject> list(String parent, MinioDirectory all) {
    return all.accountsByUser().getOrDefault(all.parent(parent), List.of()).stream()
        .map(key -> describe(key, all))
        .toList();
  }

  /// Temporary keys are not stored, and so cannot be listed.
  private static JsonObject listByUser(Call call, MinioDirectory all) {
    var users = call.param("all").equals("true") ? all.names().values() : call.params("users");
    var result = new JsonObject();
    for (var user : users.isEmpty() ? List.of(call.rootKey()) : users) {
      result.put(
          user,
          JsonObject.of(
              "serviceAccounts",
              call.param("listType").equals("sts-only") ? List.of() : list(user, all)));
    }
    return result;
  }
}
