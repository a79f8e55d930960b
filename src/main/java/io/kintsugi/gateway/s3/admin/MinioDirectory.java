package io.kintsugi.gateway.s3.admin;

import io.kintsugi.common.authorization.MinioPolicyTranslator;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.ListCredentials;
import io.kintsugi.contract.access.AccessContract.ListUsers;
import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.Group;
import io.kintsugi.contract.access.IdentityContract.ListAccessPolicies;
import io.kintsugi.contract.access.IdentityContract.ListGroups;
import io.kintsugi.contract.access.IdentityContract.NamedPolicy;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.s3.admin.MinioAdminRoute.Call;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The users, groups, policies and keys under the names that MinIO's clients use.
///
/// In MinIO a user is an access key. Here that is the key which the user is named after, and the
/// user's other keys are service accounts. The keys of `admin` are those of the root user.
///
/// @param users by their key, or by their name if they have no such key; without `admin`
/// @param names the inverse of `users`, and the root key for `admin`
/// @param changing whether the call changes the users, groups and keys that it looks up
record MinioDirectory(
    Map<String, User> users,
    Map<String, String> names,
    List<Group> groups,
    List<NamedPolicy> policies,
    Map<String, List<Credential>> accountsByUser,
    boolean changing) {

  /// MinIO's policies for administrators. They are stored when first attached, and are not built
  /// in, because a store may have its own of these names.
  static final Map<String, String> ADMIN_POLICIES =
      Map.of(
          "consoleAdmin", allowing("\"admin:*\",\"s3:*\""),
          "diagnostics", allowing("\"admin:Prometheus\",\"admin:ServerInfo\""));

  private static String allowing(String actions) {
    return "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\",\"Action\":[%s],\"Resource\":[\"arn:aws:s3:::*\"]}]}"
        .formatted(actions);
  }

  /// Returns a handler that first loads the part of the directory that its call needs.
  static Function<Call, Future<?>> using(
      MessageBus bus, BiFunction<Call, MinioDirectory, Future<?>> handler) {
    return call -> {
      var subject = subjectOf(call);
      var wanted = subject == null ? null : List.of(AccessSyntax.toUserName(subject));
      var users = bus.request(AccessContract.LIST_USERS, new ListUsers(wanted));
      var filter = new ListCredentials(CredentialKind.S3_KEY, null, null, subject, null);
      var keys = bus.request(AccessContract.LIST_CREDENTIALS, filter);
      var groups = bus.request(IdentityContract.LIST_GROUPS, new ListGroups());
      var policies = bus.request(IdentityContract.LIST_ACCESS_POLICIES, new ListAccessPolicies());
      return Future.all(users, keys, groups, policies)
          .compose(_ -> {
            var names = new HashMap<>(Map.of(Principal.ADMIN_USER, call.rootKey()));
            var accounts = new HashMap<String, List<Credential>>();
            for (var key : keys.result().credentials()) {
              if (!key.namesItsUser() || names.putIfAbsent(key.user(), key.id()) != null) {
                accounts.computeIfAbsent(key.user(), _ -> new ArrayList<>()).add(key);
              }
            }
            var byKey = new TreeMap<String, User>();
            users.result().users().stream()
                .filter(user -> !user.name().equals(Principal.ADMIN_USER))
                .forEach(user -> byKey.put(names.computeIfAbsent(user.name(), name -> name), user));
            return handler.apply(
                call,
                new MinioDirectory(
                    byKey,
                    names,
                    groups.result().groups(),
                    policies.result().policies(),
                    accounts,
                    !call.head().method().equals("GET")));
          });
    };
  }

  /// Returns the access key that the call is about, or null if it may need any user.
  private static @Nullable String subjectOf(Call call) {
    var subject =
        switch (call.head().path().replaceFirst(".*/", "")) {
          case "attach", "detach" -> call.json().path("user").asText("");
          case "add-service-account" -> call.json().path("targetUser").asText("");
          case "list-service-accounts" -> call.param("user");
          default -> call.param("accessKey");
        };
    return subject.isEmpty() || subject.equals(call.rootKey()) ? null : subject;
  }

  /// Returns a handler that answers from the directory alone.
  static Function<Call, Future<?>> reading(
      MessageBus bus, BiFunction<Call, MinioDirectory, Object> handler) {
    return using(bus, (call, directory) -> Future.succeededFuture(handler.apply(call, directory)));
  }

  User user(String accessKey) {
    return Optional.ofNullable(users.get(accessKey))
        .map(this::requireChangeable)
        .orElseThrow(() -> missing("XMinioAdminNoSuchUser", "The specified user does not exist."));
  }

  /// Keeps an S3 key from becoming an administrator of the REST API, who can purge retained data.
  /// It could replace the secret with which one signs in, enable one, or join a group of them.
  private <T> T requireChangeable(T subject, List<Permission> permissions) {
    if (changing && permissions.contains(Permission.ADMIN)) {
      throw KintsugiException.forbidden(
          "An S3 key cannot change a user or group with the permission admin. Use the dashboard or the kintsugi command.");
    }
    return subject;
  }

  private User requireChangeable(User user) {
    groups.stream()
        .filter(group -> user.identity().groups().contains(group.name()))
        .forEach(group -> requireChangeable(group, group.permissions()));
    return requireChangeable(user, user.permissions());
  }

  /// Throws FORBIDDEN if an administrator is named after the key, and so may sign in with it.
  void requireChangeableKey(String accessKey) {
    var user = users.get(nameOf(AccessSyntax.toUserName(accessKey)));
    if (user != null) {
      requireChangeable(user);
    }
  }

  /// Returns the name here of a service account's parent, which is the root user if it is empty.
  String parent(String accessKey) {
    return accessKey.isEmpty() || accessKey.equals(nameOf(Principal.ADMIN_USER))
        ? Principal.ADMIN_USER
        : user(accessKey).name();
  }

  String nameOf(String user) {
    return names.getOrDefault(user, user);
  }

  List<String> namesOf(List<String> localNames) {
    return localNames.stream().map(this::nameOf).toList();
  }

  Optional<Group> findGroup(String name) {
    return groups.stream()
        .filter(group -> group.name().equals(name))
        .findFirst()
        .map(group -> requireChangeable(group, group.permissions()));
  }

  Group group(String name) {
    return findGroup(name)
        .orElseThrow(
            () -> missing("XMinioAdminNoSuchGroup", "The specified group does not exist."));
  }

  boolean isStored(String policy) {
    return policies.stream().anyMatch(each -> each.name().equals(policy));
  }

  /// Returns the name if the policy is stored or one of [#ADMIN_POLICIES].
  String policy(String name) {
    if (!isStored(name) && !ADMIN_POLICIES.containsKey(name)) {
      throw missing("XMinioAdminNoSuchPolicy", "The canned policy does not exist.");
    }
    return name;
  }

  Credential account(String accessKey) {
    requireChangeableKey(accessKey);
    return accountsByUser.values().stream()
        .flatMap(List::stream)
        .filter(key -> key.id().equals(accessKey))
        .findFirst()
        .orElseThrow(() ->
            missing("XMinioInvalidIAMCredentials", "The specified service account is not found."));
  }

  private static KintsugiException missing(String code, String message) {
    return KintsugiException.of(FailureCode.NOT_FOUND, message, MinioAdminRoute.CODE, code);
  }

  /// Throws INVALID_REQUEST if a part of the policy has no equivalent here.
  static String translate(String policy) {
    try {
      return MinioPolicyTranslator.translateFully(policy);
    } catch (IllegalArgumentException e) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST,
          String.valueOf(e.getMessage()),
          MinioAdminRoute.CODE,
          "XMinioMalformedIAMPolicy");
    }
  }
}
