package io.kintsugi.contract.access;

import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Bus API for groups and access policies, and for what is attached to a user.
///
/// Every change is journaled, and reaches the gateways like the revocation of a credential. All
/// calls can be repeated. Unknown names fail with NOT_FOUND.
public final class IdentityContract {
  /// Creates or replaces a policy. Fails with CONFLICT for a built-in one.
  public static final RpcMethod<PutAccessPolicy, NamedPolicy> PUT_ACCESS_POLICY =
      new RpcMethod<>("access.call.put-access-policy.v1", PutAccessPolicy.class, NamedPolicy.class);

  public static final RpcMethod<AccessPolicyRef, NamedPolicy> GET_ACCESS_POLICY =
      new RpcMethod<>("access.call.get-access-policy.v1", AccessPolicyRef.class, NamedPolicy.class);

  public static final RpcMethod<ListAccessPolicies, AccessPolicyList> LIST_ACCESS_POLICIES =
      new RpcMethod<>(
          "access.call.list-access-policies.v1", ListAccessPolicies.class, AccessPolicyList.class);

  /// Fails with CONFLICT if the policy is built in or attached, since it may hold a Deny.
  public static final RpcMethod<AccessPolicyRef, NamedPolicy> REMOVE_ACCESS_POLICY =
      new RpcMethod<>(
          "access.call.remove-access-policy.v1", AccessPolicyRef.class, NamedPolicy.class);

  /// Fails with CONFLICT if the group exists.
  public static final RpcMethod<ChangeGroup, Group> CREATE_GROUP =
      new RpcMethod<>("access.call.create-group.v1", ChangeGroup.class, Group.class);

  public static final RpcMethod<ChangeGroup, Group> CHANGE_GROUP =
      new RpcMethod<>("access.call.change-group.v1", ChangeGroup.class, Group.class);

  public static final RpcMethod<ListGroups, GroupList> LIST_GROUPS =
      new RpcMethod<>("access.call.list-groups.v1", ListGroups.class, GroupList.class);

  /// Also ends all memberships. Is refused for a risk if that would lift a Deny.
  public static final RpcMethod<RemoveGroup, Group> REMOVE_GROUP =
      new RpcMethod<>("access.call.remove-group.v1", RemoveGroup.class, Group.class);

  /// Fails with CONFLICT for the built-in user.
  public static final RpcMethod<ChangeUser, User> CHANGE_USER =
      new RpcMethod<>("access.call.change-user.v1", ChangeUser.class, User.class);

  public static final RpcMethod<SetKeyDisabled, Credential> SET_KEY_DISABLED =
      new RpcMethod<>("access.call.set-key-disabled.v1", SetKeyDisabled.class, Credential.class);

  /// Replaces the secret, description, policy and expiry of an S3 key.
  public static final RpcMethod<ReplaceKey, Credential> REPLACE_KEY =
      new RpcMethod<>("access.call.replace-key.v1", ReplaceKey.class, Credential.class);

  /// Creates a user who is [named after](AccessSyntax#toUserName) a key and can sign in with its
  /// secret, or replaces that secret. Fails with CONFLICT if the key or the name is another's, and
  /// with `what=name-reserved` if a removed user had the name.
  public static final RpcMethod<PutKeyUser, UserIdentity> PUT_KEY_USER =
      new RpcMethod<>("access.call.put-key-user.v1", PutKeyUser.class, UserIdentity.class);

  /// Applies the changes to the users and keys of a node's configuration, in one transaction. Fails
  /// with CONFLICT if one of them would take over another. Addressed to that node.
  public static final RpcMethod<DeclareUsers, DeclaredUsers> DECLARE_USERS =
      new RpcMethod<>("access.call.declare-users.v1", DeclareUsers.class, DeclaredUsers.class);

  /// Tells whether the store has anything that an empty declaration could revoke. Addressed to a
  /// node, and works while the catalog is fenced.
  public static final RpcMethod<FindDeclarations, Declarations> FIND_DECLARATIONS =
      new RpcMethod<>(
          "access.call.find-declarations.v1", FindDeclarations.class, Declarations.class);

  public record FindDeclarations() {}

  public record Declarations(boolean exist) {}

  /// All users and keys of a node's configuration.
  ///
  /// @param clustered whether other nodes can have declarations too
  /// @param unreferencedNames those of removed users that nothing refers to any longer
  public record DeclareUsers(
      List<DeclaredUser> users, boolean clustered, List<String> unreferencedNames) {
    public DeclareUsers {
      users = List.copyOf(users);
      unreferencedNames = List.copyOf(unreferencedNames);
    }
  }

  /// Names the declared users that were removed, and have not been created again.
  public record DeclaredUsers(List<String> removedNames) {
    public DeclaredUsers {
      removedNames = List.copyOf(removedNames);
    }
  }

  public record DeclaredUser(String name, List<String> policies, List<DeclaredKey> keys) {
    public DeclaredUser {
      policies = List.copyOf(policies);
      keys = List.copyOf(keys);
    }

    public boolean hasKey(String accessKey) {
      return keys.stream().anyMatch(key -> key.accessKey().equals(accessKey));
    }
  }

  public record DeclaredKey(String accessKey, String secretKey, Map<String, GrantLevel> grants) {
    public DeclaredKey {
      grants = Map.copyOf(grants);
    }

    @Override
    public String toString() {
      return "DeclaredKey[" + accessKey + "]";
    }
  }

  /// An IAM-style policy and those to whom it is attached.
  ///
  /// @param document the JSON text, which a list may omit
  public record NamedPolicy(
      String name,
      @Nullable String document,
      boolean builtIn,
      List<String> users,
      List<String> groups) {
    public NamedPolicy {
      users = List.copyOf(users);
      groups = List.copyOf(groups);
    }
  }

  public record PutAccessPolicy(String name, String document) {}

  public record AccessPolicyRef(String name) {}

  public record ListAccessPolicies() {}

  public record AccessPolicyList(List<NamedPolicy> policies) {
    public AccessPolicyList {
      policies = List.copyOf(policies);
    }
  }

  /// A set of users who share policies and permissions.
  ///
  /// @param disabled whether its policies and permissions are ignored
  /// @param permissions are added to those of each member
  public record Group(
      String name,
      boolean disabled,
      List<Permission> permissions,
      List<String> policies,
      List<String> members) {
    public Group {
      permissions = List.copyOf(permissions);
      policies = List.copyOf(policies);
      members = List.copyOf(members);
    }
  }

  /// Names to add to a set and to remove from it. Removing an absent name has no effect.
  public record NameChanges(List<String> add, List<String> remove) {
    public static final NameChanges NONE = new NameChanges(List.of(), List.of());

    public NameChanges {
      add = List.copyOf(add);
      remove = List.copyOf(remove);
    }

    public static NameChanges adding(List<String> names) {
      return new NameChanges(names, List.of());
    }

    public List<String> applyTo(List<String> names) {
      var changed = new TreeSet<>(names);
      changed.addAll(add);
      remove.forEach(changed::remove);
      return List.copyOf(changed);
    }
  }

  /// A null field keeps its value.
  public record ChangeGroup(
      String name,
      @Nullable Boolean disabled,
      @Nullable List<Permission> permissions,
      NameChanges policies,
      NameChanges members,
      @Nullable Creator caller) {
    public ChangeGroup {
      permissions = permissions == null ? null : List.copyOf(permissions);
    }

    /// Without a caller, those who become administrators cannot end retention.
    public ChangeGroup(
        String name,
        @Nullable Boolean disabled,
        @Nullable List<Permission> permissions,
        NameChanges policies,
        NameChanges members) {
      this(name, disabled, permissions, policies, members, null);
    }
  }

  public record ListGroups() {}

  public record GroupList(List<Group> groups) {
    public GroupList {
      groups = List.copyOf(groups);
    }
  }

  public record RemoveGroup(String name, AcceptedRisks accepted) {
    public RemoveGroup(String name) {
      this(name, AcceptedRisks.NONE);
    }
  }

  /// A null field keeps its value.
  public record ChangeUser(
      String name,
      @Nullable Boolean disabled,
      NameChanges policies,
      NameChanges groups,
      @Nullable List<Permission> permissions,
      @Nullable Creator caller) {
    public ChangeUser {
      permissions = permissions == null ? null : List.copyOf(permissions);
    }

    /// Without a caller, a user who becomes an administrator cannot end retention.
    public ChangeUser(
        String name,
        @Nullable Boolean disabled,
        NameChanges policies,
        NameChanges groups,
        @Nullable List<Permission> permissions) {
      this(name, disabled, policies, groups, permissions, null);
    }

    public ChangeUser(
        String name, @Nullable Boolean disabled, NameChanges policies, NameChanges groups) {
      this(name, disabled, policies, groups, null);
    }
  }

  public record SetKeyDisabled(String accessKey, boolean disabled) {}

  /// A null secret keeps the present one.
  public record ReplaceKey(
      ChosenKey key,
      String description,
      @Nullable String policy,
      @Nullable Instant expires,
      @Nullable Creator creator) {}

  /// A user and the key that it is named after.
  ///
  /// @param reusesName whether the caller has checked that nothing refers to a removed user's name
  public record PutKeyUser(
      ChosenKey key, boolean disabled, boolean reusesName, @Nullable Creator creator) {}

  private IdentityContract() {}
}
