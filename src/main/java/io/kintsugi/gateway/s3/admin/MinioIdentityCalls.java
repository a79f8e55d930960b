package io.kintsugi.gateway.s3.admin;

import static io.kintsugi.gateway.s3.admin.MinioAdminRoute.encrypted;
import static io.kintsugi.gateway.s3.admin.MinioAdminRoute.plain;
import static io.kintsugi.gateway.s3.admin.MinioDirectory.ADMIN_POLICIES;
import static io.kintsugi.gateway.s3.admin.MinioDirectory.reading;
import static io.kintsugi.gateway.s3.admin.MinioDirectory.using;
import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.authorization.MinioPolicyTranslator;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.RemoveUser;
import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.AccessPolicyRef;
import io.kintsugi.contract.access.IdentityContract.ChangeGroup;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.Group;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.IdentityContract.NamedPolicy;
import io.kintsugi.contract.access.IdentityContract.PutAccessPolicy;
import io.kintsugi.contract.access.IdentityContract.PutKeyUser;
import io.kintsugi.contract.access.IdentityContract.RemoveGroup;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.FindUserReference;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.SetUserQuota;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.s3.admin.MinioAdminRoute.Call;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Translates `mc admin user`, `group` and `policy`.
final class MinioIdentityCalls {
  private static final Logger LOG = LoggerFactory.getLogger(MinioIdentityCalls.class);

  private final MessageBus bus;
  private final InstantSource clock;

  MinioIdentityCalls(MessageBus bus, InstantSource clock) {
    this.bus = bus;
    this.clock = clock;
  }

  List<MinioAdminRoute> routes() {
    return List.of(
        encrypted("PUT add-user", "createUser", using(bus, this::addUser)),
        encrypted("GET list-users", "listUsers", reading(bus, (_, all) -> listUsers(all))),
        plain(
            "GET user-info",
            "listUsers",
            reading(bus, (call, all) -> describe(all.user(call.param("accessKey"))))),
        plain("PUT set-user-status", "changeUser", using(bus, this::setUserStatus)),
        plain("DELETE remove-user", "removeUser", using(bus, this::removeUser)),
        plain("PUT update-group-members", "changeGroup", using(bus, this::updateMembers)),
        plain(
            "GET groups",
            "listGroups",
            reading(bus, (_, all) -> all.groups().stream().map(Group::name).toList())),
        plain("GET group", "listGroups", reading(bus, MinioIdentityCalls::describeGroup)),
        plain("PUT set-group-status", "changeGroup", using(bus, this::setGroupStatus)),
        plain(
            "PUT add-canned-policy",
            "putAccessPolicy",
            call -> putPolicy(call.param("name"), call.body())),
        plain("GET info-canned-policy", "getAccessPolicy", using(bus, this::describePolicy)),
        plain(
            "GET list-canned-policies",
            "listAccessPolicies",
            using(bus, (_, all) -> listPolicies(all))),
        plain("DELETE remove-canned-policy", "removeAccessPolicy", using(bus, this::removePolicy)),
        encrypted(
            "POST idp/builtin/policy/attach",
            "attachPolicy",
            using(bus, (call, all) -> attach(call.json(), all, true))),
        encrypted(
            "POST idp/builtin/policy/detach",
            "detachPolicy",
            using(bus, (call, all) -> attach(call.json(), all, false))),
        plain("PUT set-user-or-group-policy", "attachPolicy", using(bus, this::setPolicies)),
        encrypted(
            "GET idp/builtin/policy-entities",
            "listAccessPolicies",
            reading(bus, MinioIdentityCalls::listAttachments)));
  }

  private static boolean isDisabled(String status) {
    if (!status.matches("enabled|disabled")) {
      throw KintsugiException.invalid("The status must be enabled or disabled.");
    }
    return status.equals("disabled");
  }

  private static String statusOf(boolean disabled) {
    return disabled ? "disabled" : "enabled";
  }

  private static List<String> texts(JsonNode array) {
    return array.valueStream().map(JsonNode::asText).toList();
  }

  /// Scripts remove a user and add it again, which is safe if nothing still names the old one.
  private Future<?> addUser(Call call, MinioDirectory all) {
    var body = call.json();
    var accessKey = call.param("accessKey");
    if (accessKey.equals(call.rootKey())) {
      throw KintsugiException.conflict("This is the access key of the root user.");
    }
    all.requireChangeableKey(accessKey);
    var key = new ChosenKey(accessKey, body.path("secretKey").asText());
    boolean disabled = isDisabled(body.path("status").asText("enabled"));
    return bus.request(
            IdentityContract.PUT_KEY_USER, new PutKeyUser(key, disabled, false, call.creator()))
        .recover(cause -> {
          if (!KintsugiException.from(cause).is(FailureReason.NAME_RESERVED)) {
            return Future.failedFuture(cause);
          }
          return bus.request(
                  CatalogAttributeContract.FIND_USER_REFERENCE,
                  new FindUserReference(AccessSyntax.toUserName(accessKey)))
              .compose(found -> {
                if (found.place() != null) {
                  throw KintsugiException.conflict(
                      "A removed user had this name, and %s still names it. Change that, or choose another name."
                          .formatted(found.place()));
                }
                return bus.request(
                    IdentityContract.PUT_KEY_USER,
                    new PutKeyUser(key, disabled, true, call.creator()));
              });
        })
        .mapEmpty();
  }

  private static JsonObject listUsers(MinioDirectory all) {
    var users = new JsonObject();
    all.users().forEach((accessKey, user) -> users.put(accessKey, describe(user)));
    return users;
  }

  private static JsonObject describe(User user) {
    var identity = user.identity();
    return JsonObject.of("status", statusOf(identity.disabled()))
        .put("policyName", String.join(",", identity.policies()))
        .put("memberOf", identity.groups());
  }

  private Future<?> setUserStatus(Call call, MinioDirectory all) {
    var user = all.user(call.param("accessKey"));
    return change(user, isDisabled(call.param("status")), NameChanges.NONE);
  }

  private Future<?> setGroupStatus(Call call, MinioDirectory all) {
    var group = all.group(call.param("group"));
    return change(group, isDisabled(call.param("status")), NameChanges.NONE);
  }

  private Future<Void> change(User user, @Nullable Boolean disabled, NameChanges policies) {
    return bus.request(
            IdentityContract.CHANGE_USER,
            new ChangeUser(user.name(), disabled, policies, NameChanges.NONE))
        .mapEmpty();
  }

  private Future<Void> change(Group group, @Nullable Boolean disabled, NameChanges policies) {
    return bus.request(
            IdentityContract.CHANGE_GROUP,
            new ChangeGroup(group.name(), disabled, null, policies, NameChanges.NONE))
        .mapEmpty();
  }

  /// The user's buckets stay, and nobody could change the limit on them afterwards.
  private Future<?> removeUser(Call call, MinioDirectory all) {
    var name = all.user(call.param("accessKey")).name();
    return bus.request(AccessContract.REMOVE_USER, new RemoveUser(name))
        .compose(_ ->
            bus.request(
                CatalogContract.SET_USER_QUOTA, new SetUserQuota(name, QuotaChange.NO_LIMIT, null)))
        .mapEmpty();
  }

  /// Adding members creates the group, and removing no members removes it.
  private Future<?> updateMembers(Call call, MinioDirectory all) {
    var body = call.json();
    var name = body.path("group").asText();
    var members =
        texts(body.path("members")).stream().map(member -> all.user(member).name()).toList();
    boolean removes = body.path("isRemove").asBoolean();
    var group = removes ? all.group(name) : all.findGroup(name).orElse(null);
    if (group == null || !removes || !members.isEmpty()) {
      var method = group == null ? IdentityContract.CREATE_GROUP : IdentityContract.CHANGE_GROUP;
      var changes = removes ? new NameChanges(List.of(), members) : NameChanges.adding(members);
      return bus.request(method, new ChangeGroup(name, null, null, NameChanges.NONE, changes))
          .mapEmpty();
    }
    if (!group.members().isEmpty()) {
      throw KintsugiException.of(
          FailureCode.CONFLICT,
          "The group is not empty. Remove its members first.",
          MinioAdminRoute.CODE,
          "XMinioAdminGroupNotEmpty");
    }
    return bus.request(IdentityContract.REMOVE_GROUP, new RemoveGroup(name)).mapEmpty();
  }

  private static JsonObject describeGroup(Call call, MinioDirectory all) {
    var group = all.group(call.param("group"));
    return JsonObject.of("name", group.name(), "status", statusOf(group.disabled()))
        .put("members", all.namesOf(group.members()))
        .put("policy", String.join(",", group.policies()));
  }

  private Future<?> putPolicy(String name, String source) {
    var request = new PutAccessPolicy(name, MinioDirectory.translate(source));
    var omissions = MinioPolicyTranslator.findOmissions(source);
    return bus.request(IdentityContract.PUT_ACCESS_POLICY, request)
        .onSuccess(_ -> {
          if (!omissions.isEmpty()) {
            LOG.warn("Policy grants less than in MinIO policy={} cause=\"{}\"", name, omissions);
          }
        })
        .mapEmpty();
  }

  private Future<?> removePolicy(Call call, MinioDirectory all) {
    var policy = new AccessPolicyRef(all.policy(call.param("name")));
    return bus.request(IdentityContract.REMOVE_ACCESS_POLICY, policy).mapEmpty();
  }

  /// Returns a policy as its author wrote it.
  private Future<String> readSource(String name, MinioDirectory all) {
    return all.isStored(all.policy(name))
        ? bus.request(IdentityContract.GET_ACCESS_POLICY, new AccessPolicyRef(name))
            .map(found -> MinioPolicyTranslator.sourceOf(requireNonNull(found.document())))
        : Future.succeededFuture(requireNonNull(ADMIN_POLICIES.get(name)));
  }

  /// Goes by the name first, because an import keeps no source.
  private static String findOmissions(String name, String source) {
    return MinioPolicyTranslator.findOmissions(ADMIN_POLICIES.getOrDefault(name, source));
  }

  /// The `ID` says which of the actions have no effect.
  private Future<JsonObject> readPolicy(String name, MinioDirectory all) {
    return readSource(name, all)
        .map(source -> {
          var omissions = findOmissions(name, source);
          var document = new JsonObject(source);
          return omissions.isEmpty() ? document : document.put("ID", omissions);
        });
  }

  private Future<?> describePolicy(Call call, MinioDirectory all) {
    var name = call.param("name");
    return readPolicy(name, all)
        .map(document ->
            call.param("v").isEmpty()
                ? document
                : JsonObject.of("PolicyName", name, "Policy", document));
  }

  private Future<?> listPolicies(MinioDirectory all) {
    var names = new TreeSet<>(ADMIN_POLICIES.keySet());
    all.policies().forEach(policy -> names.add(policy.name()));
    var documents = new JsonObject();
    return SequentialFutures.forEach(
            List.copyOf(names),
            name -> readPolicy(name, all).onSuccess(document -> documents.put(name, document)))
        .map(documents);
  }

  /// Changes the policies of a user or group, after storing those that are first used now.
  private Future<?> changePolicies(
      String subject,
      boolean isGroup,
      List<String> added,
      List<String> removed,
      MinioDirectory all) {
    var group = isGroup ? all.group(subject) : null;
    var user = isGroup ? null : all.user(subject);
    var changes = new NameChanges(added, removed.stream().filter(all::isStored).toList());
    return SequentialFutures.forEach(
            added.stream().filter(name -> !all.isStored(name)).toList(),
            name -> putPolicy(name, requireNonNull(ADMIN_POLICIES.get(name))))
        .compose(_ ->
            group != null
                ? change(group, null, changes)
                : change(requireNonNull(user), null, changes));
  }

  /// Unlike MinIO's, this also succeeds if nothing changes, so that a script can run again.
  private Future<?> attach(JsonNode body, MinioDirectory all, boolean attach) {
    var names = texts(body.path("policies")).stream().map(all::policy).toList();
    var group = body.path("group").asText("");
    if (names.isEmpty() || group.isEmpty() == body.path("user").asText("").isEmpty()) {
      throw KintsugiException.invalid("Name at least one policy, and either a user or a group.");
    }
    var subject = group.isEmpty() ? body.path("user").asText() : group;
    if (!attach) {
      return changePolicies(subject, !group.isEmpty(), List.of(), names, all)
          .map(JsonObject.of("policiesDetached", names));
    }
    // mc prints these names if the response has a time, and nothing else that a server sends.
    var shown = new ArrayList<String>();
    return SequentialFutures.forEach(
            names,
            name ->
                readSource(name, all)
                    .map(source -> findOmissions(name, source))
                    .onSuccess(note -> shown.add(note.isEmpty() ? name : name + " (" + note + ")")))
        .compose(_ -> changePolicies(subject, !group.isEmpty(), names, List.of(), all))
        .map(
            _ -> JsonObject.of("policiesAttached", shown, "updatedAt", clock.instant().toString()));
  }

  /// Replaces all policies, as older clients do.
  private Future<?> setPolicies(Call call, MinioDirectory all) {
    var wanted =
        Stream.of(call.param("policyName").split(",", -1))
            .filter(name -> !name.isBlank())
            .map(name -> all.policy(name.strip()))
            .toList();
    var others =
        all.policies().stream()
            .map(NamedPolicy::name)
            .filter(name -> !wanted.contains(name))
            .toList();
    return changePolicies(
        call.param("userOrGroup"), call.param("isGroup").equals("true"), wanted, others, all);
  }

  private static JsonObject listAttachments(Call call, MinioDirectory all) {
    var users = call.params("user").stream().map(name -> toMapping(all.user(name), all)).toList();
    var groups = call.params("group").stream().map(name -> toMapping(all.group(name))).toList();
    boolean listsAll = call.head().params().isEmpty();
    var policies =
        all.policies().stream()
            .filter(policy ->
                (listsAll || call.params("policy").contains(policy.name()))
                    && !(policy.users().isEmpty() && policy.groups().isEmpty()))
            .map(policy ->
                new JsonObject()
                    .put("policy", policy.name())
                    .put("users", all.namesOf(policy.users()))
                    .put("groups", policy.groups()))
            .toList();
    return JsonObject.of(
        "userMappings", users, "groupMappings", groups, "policyMappings", policies);
  }

  private static JsonObject toMapping(User user, MinioDirectory all) {
    var groups = user.identity().groups().stream().map(name -> toMapping(all.group(name)));
    return new JsonObject()
        .put("user", all.nameOf(user.name()))
        .put("policies", user.identity().policies())
        .put("memberOfMappings", groups.toList());
  }

  private static JsonObject toMapping(Group group) {
    return JsonObject.of("group", group.name(), "policies", group.policies());
  }
}
