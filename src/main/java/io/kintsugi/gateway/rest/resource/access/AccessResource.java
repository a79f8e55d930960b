package io.kintsugi.gateway.rest.resource.access;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.CreateUser;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.ListAuditEntries;
import io.kintsugi.contract.access.AccessContract.ListCredentials;
import io.kintsugi.contract.access.AccessContract.ListObtained;
import io.kintsugi.contract.access.AccessContract.ListUsers;
import io.kintsugi.contract.access.AccessContract.RemoveCredential;
import io.kintsugi.contract.access.AccessContract.RemoveUser;
import io.kintsugi.contract.access.AccessContract.SetGrants;
import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.AuditKind;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.IdentityContract.SetKeyDisabled;
import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.RevokeTemporaryKeys;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ListUserQuotas;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.SetUserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuotaList;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.QuotaFields;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Manages users, bearer tokens and S3 keys, and lists the audit log.
public final class AccessResource {
  private static final Duration DEFAULT_TOKEN_LIFETIME = Duration.ofDays(90);
  private static final Duration MAX_DURATION = Duration.ofDays(36_500);
  private static final long NEVER = -1;
  private static final String OWN_KEYS = "/api/v1/session/keys";
  private static final int MAX_OWN_KEYS = 100;

  private final RuntimeEnvironment env;

  /// The policies of the users that this node's configuration declares, by user.
  private final Supplier<Map<String, List<String>>> declaredUsers;

  private final Supplier<List<String>> declaredKeys;

  public AccessResource(
      RuntimeEnvironment env,
      Supplier<Map<String, List<String>>> declaredUsers,
      Supplier<List<String>> declaredKeys) {
    this.env = env;
    this.declaredUsers = declaredUsers;
    this.declaredKeys = declaredKeys;
  }

  public List<RestRoute> routes() {
    var routes = new ArrayList<RestRoute>();
    routes.add(RestRoute.get("/api/v1/users", _ -> listUsers()));
    routes.add(RestRoute.post("/api/v1/users", this::createUser));
    routes.add(RestRoute.patch("/api/v1/users/{name}", this::changeUser));
    routes.add(RestRoute.patch("/api/v1/keys/{id}", this::changeKey));
    routes.add(RestRoute.delete("/api/v1/users/{name}", this::removeUser));
    routes.add(
        RestRoute.delete(
            "/api/v1/users/{name}/temporary-keys",
            request -> revokeTemporaryKeys(request.pathParam("name"), null)));
    routes.add(
        RestRoute.delete(
            "/api/v1/keys/{id}/temporary-keys",
            request -> revokeTemporaryKeys(null, request.pathParam("id"))));
    for (var kind : CredentialKind.values()) {
      var path = "/api/v1/" + collection(kind);
      Function<JsonFieldReader, ListCredentials> filter =
          query ->
              new ListCredentials(kind, query.text("user"), null, null, query.intValue("limit"));
      routes.add(RestRoute.get(path, request -> list(request.query(filter))));
      routes.add(
          RestRoute.post(path, request -> create(kind, request))
              .withReader(body -> readExpiry(kind, body)));
      routes.add(RestRoute.delete(path + "/{id}", request -> remove(kind, request)));
      routes.add(RestRoute.put(path + "/{id}/grants", request -> setGrants(kind, request)));
    }
    routes.add(
        RestRoute.get(
            OWN_KEYS,
            request -> list(new ListCredentials(CredentialKind.S3_KEY, ownerOf(request)))));
    routes.add(
        RestRoute.post(OWN_KEYS, this::createOwnKey)
            .withReader(body -> readExpiry(CredentialKind.S3_KEY, body)));
    routes.add(RestRoute.delete(OWN_KEYS + "/{id}", this::removeOwnKey));
    routes.add(RestRoute.get("/api/v1/audit", this::listAuditEntries));
    return routes;
  }

  private static String collection(CredentialKind kind) {
    return kind == CredentialKind.TOKEN ? "tokens" : "keys";
  }

  private Future<RestResponse> listUsers() {
    return env.bus()
        .request(AccessContract.LIST_USERS, new ListUsers(null))
        .compose(list ->
            listQuotas(null)
                .map(quotas -> {
                  var users = array(list.users(), user -> withQuota(user(user), quotas));
                  var external =
                      quotas.keySet().stream().filter(AccessResource::isExternal).sorted().toList();
                  return RestResponse.data(
                      JsonObject.of(
                          "users",
                          users,
                          "external_users",
                          array(external, name -> withQuota(JsonObject.of("name", name), quotas))));
                }));
  }

  private Future<RestResponse> createUser(RestRequest request) {
    var create =
        request.body(body -> new CreateUser(body.requiredText("name"), readPermissions(body)));
    var quota = request.body(body -> readQuota(create.name(), body));
    return env.bus()
        .request(AccessContract.CREATE_USER, create)
        .compose(user -> applyQuota(user(user), quota))
        .map(RestResponse::created);
  }

  /// An identity of the OpenID Connect provider has no account, so only its quota can change.
  private Future<RestResponse> changeUser(RestRequest request) {
    var name = request.pathParam("name");
    var change =
        request.body(body ->
            new ChangeUser(
                name,
                body.flag("disabled"),
                readChanges(body, "policies"),
                readChanges(body, "groups"),
                body.has("permissions") ? readPermissions(body) : null,
                request.creator()));
    var quota = request.body(body -> readQuota(name, body));
    var changed =
        isExternal(name)
                && change.equals(
                    new ChangeUser(
                        name, null, NameChanges.NONE, NameChanges.NONE, null, change.caller()))
            ? Future.succeededFuture(JsonObject.of("name", name))
            : env.bus().request(IdentityContract.CHANGE_USER, change).map(this::user);
    return changed
        .compose(user -> applyQuota(user, quota))
        .compose(user ->
            Boolean.TRUE.equals(change.disabled())
                ? withObtained(user, ListObtained.ofUser(name))
                : Future.succeededFuture(RestResponse.data(user)));
  }

  private static boolean isExternal(String name) {
    return name.matches(Principal.EXTERNAL_NAME_SYNTAX);
  }

  private static Optional<SetUserQuota> readQuota(String user, JsonFieldReader body) {
    return Optional.ofNullable(body.object("quota"))
        .map(quota ->
            new SetUserQuota(
                user,
                QuotaFields.readLimit(quota, "max_bytes", quota::sizeBytes),
                QuotaFields.readLimit(quota, "max_buckets", quota::longValue)));
  }

  /// Makes the change, if there is one, and adds the resulting quota to the user.
  private Future<JsonObject> applyQuota(JsonObject user, Optional<SetUserQuota> change) {
    return change
        .map(set -> env.bus().request(CatalogContract.SET_USER_QUOTA, set))
        .orElseGet(Future::succeededFuture)
        .compose(_ -> listQuotas(user.getString("name")))
        .map(quotas -> withQuota(user, quotas));
  }

  private Future<Map<String, UserQuota>> listQuotas(@Nullable String user) {
    return env.bus()
        .request(CatalogContract.LIST_USER_QUOTAS, new ListUserQuotas(user))
        .map(UserQuotaList::users);
  }

  private static JsonObject withQuota(JsonObject user, Map<String, UserQuota> quotas) {
    var name = user.getString("name");
    var quota = quotas.getOrDefault(name, UserQuota.DEFAULT);
    return name.equals(Principal.ADMIN_USER)
        ? user
        : user.put(
                "quota",
                JsonObject.of("max_bytes", quota.maxBytes(), "max_buckets", quota.maxBuckets()))
            .put("usage", JsonObject.of("bytes", quota.bytes(), "buckets", quota.buckets()));
  }

  private Future<RestResponse> changeKey(RestRequest request) {
    boolean disabled = request.body(body -> body.isSet("disabled"));
    return env.bus()
        .request(
            IdentityContract.SET_KEY_DISABLED,
            new SetKeyDisabled(request.pathParam("id"), disabled))
        .compose(changed ->
            describe(changed).compose(json -> withObtained(json, new ListObtained(changed.id()))));
  }

  private Future<RestResponse> withObtained(JsonObject data, ListObtained source) {
    return LineageFields.withObtained(env.bus(), data, source);
  }

  /// Reads the fields `add_NAME` and `remove_NAME`.
  static NameChanges readChanges(JsonFieldReader body, String name) {
    return new NameChanges(body.textsOrEmpty("add_" + name), body.textsOrEmpty("remove_" + name));
  }

  /// The user's buckets stay, and nobody could change the limit on them afterwards.
  private Future<RestResponse> removeUser(RestRequest request) {
    var name = request.pathParam("name");
    var lifted = new SetUserQuota(name, QuotaChange.NO_LIMIT, null);
    return env.bus()
        .request(AccessContract.REMOVE_USER, new RemoveUser(name))
        .compose(user -> applyQuota(user(user), Optional.of(lifted)))
        .compose(user -> withObtained(user, ListObtained.ofUser(name)));
  }

  private Future<RestResponse> list(ListCredentials filter) {
    return env.bus()
        .request(AccessContract.LIST_CREDENTIALS, filter)
        .compose(list -> withStatuses(list.credentials()))
        .map(array -> RestResponse.data(JsonObject.of(collection(filter.kind()), array)));
  }

  /// Leaves out a credential that was removed in the meantime.
  private Future<JsonArray> withStatuses(List<Credential> credentials) {
    var ids = new AccessContract.CredentialIds(credentials.stream().map(Credential::id).toList());
    return env.bus()
        .request(AccessContract.GET_STATUSES, ids)
        .map(statuses -> {
          var array = new JsonArray();
          for (var each : credentials) {
            var status = statuses.byId().get(each.id());
            if (status != null) {
              var json =
                  credential(each)
                      .put("state", status.state().label())
                      .put("user_policies", new JsonArray(status.userPolicies()));
              array.add(json.put("last_used_at", ResponseEnvelope.timeOrNull(status.lastUsed())));
            }
          }
          return array;
        });
  }

  /// Describes a credential after a change, whose response must not be lost with this lookup.
  private Future<JsonObject> describe(Credential credential) {
    return withStatuses(List.of(credential))
        .map(found -> found.getJsonObject(0))
        .otherwise(_ -> credential(credential));
  }

  private Future<RestResponse> create(CredentialKind kind, RestRequest request) {
    var create =
        request.body(body ->
            new CreateCredential(
                kind,
                requireNonNullElse(body.text("user"), Principal.ADMIN_USER),
                body.textOrEmpty("description"),
                // A token that is limited to some buckets must not inherit its user's permissions.
                body.has("permissions") || body.has("grants") || body.has("policy")
                    ? readPermissions(body)
                    : null,
                readGrants(body),
                readExpiry(kind, body),
                body.text("policy"),
                body.has("access_key") || body.has("secret_key")
                    ? new ChosenKey(body.text("access_key"), body.text("secret_key"))
                    : null,
                request.creator(),
                null));
    return create(create);
  }

  private Future<RestResponse> create(CreateCredential create) {
    var secretField = create.kind() == CredentialKind.TOKEN ? "token" : "secret_key";
    return env.bus()
        .request(AccessContract.CREATE_CREDENTIAL, create)
        .compose(issued ->
            describe(issued.credential())
                .map(json -> RestResponse.created(json.put(secretField, issued.secret()))));
  }

  /// A token may have fewer rights or a shorter life than the keys of its user, so only a password
  /// counts as proof.
  private static String ownerOf(RestRequest request) {
    var caller = requireNonNull(request.principal());
    AccessPolicy.requireConfirmed(caller);
    if (!caller.credentialId().startsWith(Principal.PASSWORD_ID_PREFIX)) {
      throw KintsugiException.forbidden(
          Principal.isExternal(caller.user())
              ? "People from a directory or identity provider get only temporary keys."
              : "Sign in with a password to manage your own keys.");
    }
    return caller.user();
  }

  /// The key has no grants, so only the policies of its user allow it anything.
  private Future<RestResponse> createOwnKey(RestRequest request) {
    var create =
        request.body(body ->
            new CreateCredential(
                CredentialKind.S3_KEY,
                ownerOf(request),
                body.textOrEmpty("description"),
                null,
                Map.of(),
                readExpiry(CredentialKind.S3_KEY, body),
                body.text("policy"),
                null,
                request.creator(),
                MAX_OWN_KEYS));
    return create(create);
  }

  private Future<RestResponse> removeOwnKey(RestRequest request) {
    var id = request.pathParam("id");
    var own = new ListCredentials(CredentialKind.S3_KEY, ownerOf(request));
    return env.bus()
        .request(AccessContract.LIST_CREDENTIALS, own)
        .compose(keys -> {
          if (keys.credentials().stream().noneMatch(key -> key.id().equals(id))) {
            throw KintsugiException.notFound("You have no key with this access key");
          }
          return env.bus()
              .request(
                  AccessContract.REMOVE_CREDENTIAL,
                  new RemoveCredential(CredentialKind.S3_KEY, id, true));
        })
        .map(removed -> RestResponse.data(credential(removed)));
  }

  private Future<RestResponse> setGrants(CredentialKind kind, RestRequest request) {
    var grants = request.body(AccessResource::readGrants);
    return env.bus()
        .request(AccessContract.SET_GRANTS, new SetGrants(kind, request.pathParam("id"), grants))
        .compose(this::describe)
        .map(RestResponse::data);
  }

  private Future<RestResponse> remove(CredentialKind kind, RestRequest request) {
    var id = request.pathParam("id");
    return env.bus()
        .request(AccessContract.REMOVE_CREDENTIAL, new RemoveCredential(kind, id))
        .compose(
            removed -> withObtained(credential(removed), new ListObtained(id)),
            cause ->
                kind == CredentialKind.S3_KEY
                        && AccessSyntax.isTemporaryAccessKey(id)
                        && KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                    ? revokeTemporaryKeys(null, id)
                    : Future.failedFuture(cause));
  }

  private Future<RestResponse> revokeTemporaryKeys(@Nullable String user, @Nullable String key) {
    return env.bus()
        .request(LoginContract.REVOKE_TEMPORARY_KEYS, new RevokeTemporaryKeys(user, key))
        .map(_ -> RestResponse.data(JsonObject.of("revoked", user == null ? key : user)));
  }

  private Future<RestResponse> listAuditEntries(RestRequest request) {
    var filter =
        request.query(query -> {
          var period = query.durationMillis("period");
          var kind = query.text("kind");
          return new ListAuditEntries(
              kind == null ? null : LabeledEnum.find(AuditKind.class, kind).orElse(null),
              query.text("user"),
              period == null
                  ? null
                  : env.clock().instant().minusMillis(Math.min(period, MAX_DURATION.toMillis())),
              query.longValue("after"),
              query.requiredInt("limit"),
              query.text("search"));
        });
    return env.bus()
        .request(AccessContract.LIST_AUDIT_ENTRIES, filter)
        .map(page ->
            RestResponse.data(
                new JsonObject()
                    .put("entries", array(page.entries(), AccessResource::auditEntry))
                    .put("next_after", page.nextCursor())));
  }

  static List<Permission> readPermissions(JsonFieldReader body) {
    return body.textsOrEmpty("permissions").stream()
        .map(label -> LabeledEnum.parse(Permission.class, label))
        .toList();
  }

  private static Map<String, GrantLevel> readGrants(JsonFieldReader body) {
    var grants = new HashMap<String, GrantLevel>();
    requireNonNullElse(body.textMap("grants"), Map.<String, String>of())
        .forEach((bucket, label) -> grants.put(bucket, LabeledEnum.parse(GrantLevel.class, label)));
    return grants;
  }

  private @Nullable Instant readExpiry(CredentialKind kind, JsonFieldReader body) {
    long millis =
        requireNonNullElse(
            body.durationMillis("expires_in", "never", NEVER),
            kind == CredentialKind.TOKEN ? DEFAULT_TOKEN_LIFETIME.toMillis() : NEVER);
    if (millis > MAX_DURATION.toMillis()) {
      body.reject("expires_in", "must be at most " + MAX_DURATION.toDays() + "d, or never");
    }
    return millis == NEVER ? null : env.clock().instant().plusMillis(millis);
  }

  static <T> JsonArray array(List<T> items, Function<T, Object> toJson) {
    return new JsonArray(items.stream().map(toJson).toList());
  }

  private JsonObject user(User user) {
    return new JsonObject()
        .put("name", user.name())
        .put("permissions", array(user.permissions(), Permission::label))
        .put("disabled", user.identity().disabled())
        .put("groups", new JsonArray(user.identity().groups()))
        .put("policies", new JsonArray(user.identity().policies()))
        .put("has_password", user.hasPassword())
        .put("declared", declaredUsers.get().containsKey(user.name()))
        .put(
            "declared_policies",
            new JsonArray(declaredUsers.get().getOrDefault(user.name(), List.of())))
        .put("created_at", ResponseEnvelope.time(user.created()));
  }

  private JsonObject credential(Credential credential) {
    boolean token = credential.kind() == CredentialKind.TOKEN;
    var json =
        new JsonObject()
            .put(token ? "id" : "access_key", credential.id())
            .put("user", credential.user())
            .put("description", credential.description());
    if (token) {
      json.put("permissions", array(credential.permissions(), Permission::label));
    } else {
      json.put("disabled", credential.disabled())
          .put("declared", declaredKeys.get().contains(credential.id()));
    }
    if (credential.createdBy() != null) {
      json.put("created_by", credential.createdBy());
    }
    if (credential.policy() != null) {
      json.put("policy", credential.policy());
    }
    var grants = new JsonObject();
    new TreeMap<>(credential.grants()).forEach((name, level) -> grants.put(name, level.label()));
    return json.put("grants", grants)
        .put("created_at", ResponseEnvelope.time(credential.created()))
        .put("expires_at", ResponseEnvelope.timeOrNull(credential.expires()))
        .put("expired", credential.toPrincipal().hasExpiredAt(env.clock().instant()));
  }

  private static JsonObject auditEntry(AuditEntry entry) {
    return new JsonObject()
        .put("time", ResponseEnvelope.time(entry.time()))
        .put("node", entry.node())
        .put("user", entry.user())
        .put("credential", entry.credentialId())
        .put("protocol", entry.protocol())
        .put("client", entry.client())
        .put("action", entry.action())
        .put("target", entry.target())
        .put("outcome", entry.outcome());
  }
}
