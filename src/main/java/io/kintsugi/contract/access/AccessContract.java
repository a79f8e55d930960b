package io.kintsugi.contract.access;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Bus API for users, credentials and the audit log. It does not depend on the catalog.
///
/// Calls that need the database fail with UNAVAILABLE while it is down. All calls can be repeated,
/// except that each [#CREATE_CREDENTIAL] issues another credential.
public final class AccessContract {
  /// Every generated token starts with this, so that scanners and logs can recognize one.
  public static final String TOKEN_PREFIX = "kst_";

  public static final int MAX_ACCESS_KEY_LENGTH = 128;

  private static final long LOOKUP_TIMEOUT_MILLIS = 5_000;
  private static final long AUDIT_TIMEOUT_MILLIS = 2_000;

  /// Tells gateways to drop their cached credentials early.
  public static final Topic<CredentialsChanged> CREDENTIALS_CHANGED =
      new Topic<>("access.event.credentials-changed.v1", CredentialsChanged.class);

  /// A gateway has accepted a credential. Each of its instances says so at most once a minute.
  public static final Topic<CredentialUsed> CREDENTIAL_USED =
      new Topic<>("access.event.credential-used.v1", CredentialUsed.class).local();

  /// Fails with AUTH_ERROR for an unknown token. The caller checks the expiry.
  public static final RpcMethod<FindToken, Principal> FIND_TOKEN =
      new RpcMethod<>(
          "access.call.find-token.v1", FindToken.class, Principal.class, LOOKUP_TIMEOUT_MILLIS);

  /// Fails with RATE_LIMIT_EXCEEDED, whose `retry_after` detail is in seconds. Needs no database.
  public static final RpcMethod<CountTokenRequest, EmptyResponse> COUNT_TOKEN_REQUEST =
      new RpcMethod<>(
          "access.call.count-token-request.v1",
          CountTokenRequest.class,
          EmptyResponse.class,
          LOOKUP_TIMEOUT_MILLIS);

  /// Issues a browser session that stands for a token. The caller must have verified the token.
  public static final RpcMethod<OpenBrowserSession, BrowserSession> OPEN_BROWSER_SESSION =
      new RpcMethod<>(
          "access.call.open-browser-session.v2",
          OpenBrowserSession.class,
          BrowserSession.class,
          LOOKUP_TIMEOUT_MILLIS);

  /// Like [#FIND_TOKEN] for the session's token. Also fails if the session has expired or ended.
  public static final RpcMethod<BrowserSessionRef, Principal> FIND_BROWSER_SESSION =
      new RpcMethod<>(
          "access.call.find-browser-session.v2",
          BrowserSessionRef.class,
          Principal.class,
          LOOKUP_TIMEOUT_MILLIS);

  /// Makes a session invalid on all nodes. Succeeds if it is invalid already.
  public static final RpcMethod<BrowserSessionRef, EmptyResponse> END_BROWSER_SESSION =
      new RpcMethod<>(
          "access.call.end-browser-session.v1", BrowserSessionRef.class, EmptyResponse.class);

  /// Fails with AUTH_ERROR for an unknown key. The caller checks the expiry.
  public static final RpcMethod<FindS3Key, S3Key> FIND_S3_KEY =
      new RpcMethod<>(
          "access.call.find-s3-key.v1", FindS3Key.class, S3Key.class, LOOKUP_TIMEOUT_MILLIS);

  /// Tells a node that a credential was issued, and completes when the node accepts it.
  public static final RpcMethod<CredentialIssued, EmptyResponse> REFRESH_CREDENTIAL_INDEX =
      new RpcMethod<>(
          "access.call.refresh-credential-index.v1", CredentialIssued.class, EmptyResponse.class);

  /// Fails with CONFLICT if the user exists, or has existed (`what=name-reserved`).
  public static final RpcMethod<CreateUser, User> CREATE_USER =
      new RpcMethod<>("access.call.create-user.v1", CreateUser.class, User.class);

  public static final RpcMethod<ListUsers, UserList> LIST_USERS =
      new RpcMethod<>("access.call.list-users.v1", ListUsers.class, UserList.class);

  /// Also removes the user's credentials. Fails with CONFLICT for the built-in user.
  public static final RpcMethod<RemoveUser, User> REMOVE_USER =
      new RpcMethod<>("access.call.remove-user.v1", RemoveUser.class, User.class);

  public static final RpcMethod<CreateCredential, IssuedCredential> CREATE_CREDENTIAL =
      new RpcMethod<>(
          "access.call.create-credential.v1", CreateCredential.class, IssuedCredential.class);
  public static final RpcMethod<ListCredentials, CredentialList> LIST_CREDENTIALS =
      new RpcMethod<>(
          "access.call.list-credentials.v1", ListCredentials.class, CredentialList.class);
  public static final RpcMethod<CredentialIds, CredentialStatuses> GET_STATUSES =
      new RpcMethod<>("access.call.get-statuses.v1", CredentialIds.class, CredentialStatuses.class);

  public static final RpcMethod<SetGrants, Credential> SET_GRANTS =
      new RpcMethod<>("access.call.set-grants.v1", SetGrants.class, Credential.class);
  public static final RpcMethod<RemoveCredential, Credential> REMOVE_CREDENTIAL =
      new RpcMethod<>("access.call.remove-credential.v1", RemoveCredential.class, Credential.class);

  /// Lists what was obtained with a credential, directly or not, even if that no longer exists.
  public static final RpcMethod<ListObtained, ObtainedList> LIST_OBTAINED =
      new RpcMethod<>("access.call.list-obtained.v1", ListObtained.class, ObtainedList.class);

  /// Issues the administrator's first credentials that the node's configuration does not supply,
  /// once per store, or a temporary token while the catalog is fenced. Addressed to a node.
  public static final RpcMethod<CreateInitialCredentials, InitialCredentials>
      CREATE_INITIAL_CREDENTIALS =
          new RpcMethod<>(
              "access.call.create-initial-credentials.v2",
              CreateInitialCredentials.class,
              InitialCredentials.class);

  /// Adds an entry, or sets the target and outcome of the entry with the same id.
  public static final RpcMethod<AuditEntry, EmptyResponse> RECORD_AUDIT_ENTRY =
      new RpcMethod<>(
          "access.call.record-audit-entry.v1",
          AuditEntry.class,
          EmptyResponse.class,
          AUDIT_TIMEOUT_MILLIS);

  /// Asks whether a call may have an entry of its own. Beyond its caller's limit, adds it to a
  /// summary with the given outcome and fails with RATE_LIMIT_EXCEEDED, unless that outcome is
  /// null. Needs no database.
  public static final RpcMethod<AuditEntry, EmptyResponse> ADMIT_AUDIT_ENTRY =
      new RpcMethod<>(
          "access.call.admit-audit-entry.v1",
          AuditEntry.class,
          EmptyResponse.class,
          AUDIT_TIMEOUT_MILLIS);

  /// Counts and audits a failed login. Fails with RATE_LIMIT_EXCEEDED, like [#COUNT_TOKEN_REQUEST],
  /// if the client has had too many. Does not wait for the database.
  public static final RpcMethod<FailedLogin, EmptyResponse> RECORD_FAILED_LOGIN =
      new RpcMethod<>(
          "access.call.record-failed-login.v1",
          FailedLogin.class,
          EmptyResponse.class,
          AUDIT_TIMEOUT_MILLIS);

  public static final RpcMethod<ListAuditEntries, AuditPage> LIST_AUDIT_ENTRIES =
      new RpcMethod<>("access.call.list-audit-entries.v1", ListAuditEntries.class, AuditPage.class);

  public record CredentialsChanged() {}

  /// Names a new credential by its access key or token hash. Null stands for any number of them.
  public record CredentialIssued(@Nullable String name) {}

  /// Identifies a token without revealing it.
  ///
  /// @param sha256 the hash of the token in lower-case hexadecimal
  public record FindToken(String sha256) {}

  public record OpenBrowserSession(String sessionId, String tokenSha256) {}

  public record BrowserSession(String secret, long lifetimeSeconds) {
    @Override
    public String toString() {
      return "BrowserSession[lifetimeSeconds=" + lifetimeSeconds + "]";
    }
  }

  public record BrowserSessionRef(String sessionId, String secret) {
    @Override
    public String toString() {
      return "BrowserSessionRef[]";
    }
  }

  public record FindS3Key(String accessKey) {}

  public record S3Key(Principal principal, String secretKey) {
    @Override
    public String toString() {
      return "S3Key[" + principal + "]";
    }
  }

  /// A person or application that owns credentials.
  ///
  /// @param permissions with those of the user's groups, the most that the user's tokens can have
  /// @param hasPassword null if it was not looked up
  public record User(
      String name,
      List<Permission> permissions,
      Instant created,
      UserIdentity identity,
      @Nullable Boolean hasPassword) {
    public User {
      permissions = List.copyOf(permissions);
    }
  }

  public record CreateUser(String name, List<Permission> permissions) {
    public CreateUser {
      permissions = List.copyOf(permissions);
    }
  }

  /// Selects at least the users with these names, or all if that is null.
  public record ListUsers(@Nullable List<String> names) {}

  public record UserList(List<User> users) {
    public UserList {
      users = List.copyOf(users);
    }
  }

  public record RemoveUser(String name) {}

  /// A token or S3 key, without its secret.
  ///
  /// @param id the token id or the S3 access key
  /// @param permissions always empty for an S3 key
  /// @param policy the JSON of a policy that narrows the rights of this credential
  /// @param createdBy the id of the credential or import that created it, if that is known
  public record Credential(
      String id,
      CredentialKind kind,
      String user,
      String description,
      List<Permission> permissions,
      Map<String, GrantLevel> grants,
      Instant created,
      @Nullable Instant expires,
      @Nullable String policy,
      boolean disabled,
      @Nullable String createdBy) {
    public Credential {
      permissions = List.copyOf(permissions);
      grants = Map.copyOf(grants);
    }

    public Credential withDisabled(boolean value) {
      return new Credential(
          id,
          kind,
          user,
          description,
          permissions,
          grants,
          created,
          expires,
          policy,
          value,
          createdBy);
    }

    public Credential withOwner(String owner, Map<String, GrantLevel> levels) {
      return new Credential(
          id,
          kind,
          owner,
          description,
          permissions,
          levels,
          created,
          expires,
          policy,
          disabled,
          createdBy);
    }

    /// Returns whether this is the key that its user is [named after](AccessSyntax#toUserName).
    public boolean namesItsUser() {
      return kind == CredentialKind.S3_KEY && AccessSyntax.toUserName(id).equals(user);
    }

    /// Returns the caller without the policies of the user.
    public Principal toPrincipal() {
      return id.startsWith(AccessSyntax.SITE_KEY_PREFIX)
          ? new Principal(Principal.SITE_USER, id, List.of(), grants, expires)
          : new Principal(user, id, permissions, grants, expires).narrowedBy(policy);
    }
  }

  /// Issues a token or S3 key. Fails with NOT_FOUND for an unknown user, and with CONFLICT if the
  /// chosen access key exists.
  ///
  /// @param permissions a subset of the user's permissions, or null for all of them
  /// @param expires null for a credential that does not expire
  /// @param policy the JSON of a policy that narrows the credential's rights
  /// @param chosen null to generate the access key and the secret
  /// @param maxOfUser if set, the call fails with CONFLICT once the user has this many of the kind
  public record CreateCredential(
      CredentialKind kind,
      String user,
      String description,
      @Nullable List<Permission> permissions,
      Map<String, GrantLevel> grants,
      @Nullable Instant expires,
      @Nullable String policy,
      @Nullable ChosenKey chosen,
      @Nullable Creator creator,
      @Nullable Integer maxOfUser) {
    public CreateCredential {
      permissions = permissions == null ? null : List.copyOf(permissions);
      grants = Map.copyOf(grants);
    }

    public CreateCredential(
        CredentialKind kind,
        String user,
        String description,
        @Nullable List<Permission> permissions,
        Map<String, GrantLevel> grants,
        @Nullable Instant expires,
        @Nullable String policy,
        @Nullable ChosenKey chosen) {
      this(kind, user, description, permissions, grants, expires, policy, chosen, null, null);
    }
  }

  /// The caller who creates a credential. The call fails with AUTH_ERROR if it has been revoked
  /// since its request was authenticated.
  ///
  /// @param session the caller's browser session, if it has one
  public record Creator(String user, String credentialId, @Nullable BrowserSessionRef session) {}

  /// Names the start of a chain of credentials.
  ///
  /// @param source the id of a credential, or `user:NAME` for all those of a user
  public record ListObtained(String source) {
    public static ListObtained ofUser(String name) {
      return new ListObtained("user:" + name);
    }
  }

  /// A token, key or password that was obtained with another credential.
  ///
  /// @param kind null for a password
  public record ObtainedCredential(
      String id, @Nullable CredentialKind kind, String user, boolean disabled) {}

  public record ObtainedList(List<ObtainedCredential> credentials) {
    public ObtainedList {
      credentials = List.copyOf(credentials);
    }
  }

  /// The parts of a new S3 key that its creator chooses. A null part is generated.
  public record ChosenKey(@Nullable String accessKey, @Nullable String secretKey) {
    @Override
    public String toString() {
      return "ChosenKey[accessKey=" + accessKey + "]";
    }
  }

  /// A new credential with its token or S3 secret key.
  public record IssuedCredential(Credential credential, String secret) {
    @Override
    public String toString() {
      return "IssuedCredential[" + credential + "]";
    }
  }

  /// Selects credentials. A null filter matches everything.
  ///
  /// @param accessKey selects those of the users who have this key or are named after it
  public record ListCredentials(
      CredentialKind kind,
      @Nullable String user,
      @Nullable Instant expiresBefore,
      @Nullable String accessKey,
      @Nullable Integer limit) {
    public ListCredentials(CredentialKind kind, @Nullable String user) {
      this(kind, user, null, null, null);
    }
  }

  public record CredentialList(List<Credential> credentials) {
    public CredentialList {
      credentials = List.copyOf(credentials);
    }
  }

  public record CredentialUsed(String id, Instant time) {}

  public record CredentialIds(List<String> ids) {}

  /// Whether a credential is accepted now, or why not.
  public enum CredentialState implements LabeledEnum {
    ACTIVE,
    DISABLED,
    EXPIRED,
    USER_DISABLED,
    /// The key's secret cannot be decrypted, or the configured key has the same access key.
    UNUSABLE,
    FENCED
  }

  /// The present state of a credential.
  ///
  /// @param userPolicies those of its user and the user's enabled groups, which apply to it too
  public record CredentialStatus(
      CredentialState state, @Nullable Instant lastUsed, List<String> userPolicies) {
    public CredentialStatus {
      userPolicies = List.copyOf(userPolicies);
    }
  }

  public record CredentialStatuses(Map<String, CredentialStatus> byId) {}

  /// Replaces all grants of a credential.
  public record SetGrants(CredentialKind kind, String id, Map<String, GrantLevel> grants) {
    public SetGrants {
      grants = Map.copyOf(grants);
    }
  }

  /// Revokes a credential.
  ///
  /// @param keepsLogin true to fail with CONFLICT if the user's password would end with it
  public record RemoveCredential(CredentialKind kind, String id, boolean keepsLogin) {
    public RemoveCredential(CredentialKind kind, String id) {
      this(kind, id, false);
    }
  }

  public record CreateInitialCredentials() {}

  /// A field is null if its credential is not needed or has been issued before.
  public record InitialCredentials(
      @Nullable String token,
      @Nullable String accessKey,
      @Nullable String secretKey,
      @Nullable String temporaryToken) {
    public static final InitialCredentials NONE = new InitialCredentials(null, null, null, null);

    @Override
    public String toString() {
      return "InitialCredentials[accessKey=" + accessKey + "]";
    }
  }

  /// One call, or a series of calls or failed logins. Request and response bodies are not recorded.
  ///
  /// @param protocol `rest`, `grpc`, `s3` or `local`
  /// @param client the caller's network address
  /// @param action the name of the operation
  /// @param outcome `OK` or an error code; null while the call runs or if the node stopped in it
  public record AuditEntry(
      String id,
      Instant time,
      String node,
      String user,
      String credentialId,
      String protocol,
      String client,
      String action,
      String target,
      @Nullable String outcome) {
    /// Describes a change that was made on the node's machine, and so without a credential.
    public static AuditEntry local(Instant time, String node, String action, String target) {
      var id = UUID.randomUUID().toString();
      return new AuditEntry(id, time, node, "", "", "local", node, action, target, "OK");
    }

    public AuditEntry withResult(String text, @Nullable String result) {
      return new AuditEntry(
          id, time, node, user, credentialId, protocol, client, action, text, result);
    }
  }

  /// A request whose credential was not accepted. It holds no text that the client chose.
  ///
  /// @param protocol `s3`, `rest` or `grpc`
  /// @param client the client's IPv4 address or IPv6 network
  /// @param user empty, like `credentialId`, unless the client named an existing access key
  public record FailedLogin(
      String node,
      String protocol,
      String client,
      LoginFailure reason,
      String user,
      String credentialId) {}

  /// Lists entries, newest first.
  ///
  /// @param kind null for all entries
  /// @param cursor the `nextCursor` of the previous page
  /// @param limit 1 to 1000
  /// @param search text that the action, target, outcome, credential or client contains, in any
  ///   case; old entries match only by whole names
  public record ListAuditEntries(
      @Nullable AuditKind kind,
      @Nullable String user,
      @Nullable Instant since,
      @Nullable Long cursor,
      int limit,
      @Nullable String search) {}

  /// A page of the audit log. The cursor is null on the last page.
  public record AuditPage(List<AuditEntry> entries, @Nullable Long nextCursor) {
    public AuditPage {
      entries = List.copyOf(entries);
    }
  }

  /// Counts an API request against a token's rate limit on the node that received it.
  ///
  /// @param limitClass the group of operations that share the limit
  public record CountTokenRequest(
      String node, String credentialId, String limitClass, int perMinute) {}

  private AccessContract() {}
}
