package io.kintsugi.contract.access;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bus API for the key of a replica site, and for the identities that two sites share. An empty
/// list of buckets stands for all.
public final class SiteAccessContract {
  /// Issues the key of the [site user](Principal#isSite), and revokes the earlier one.
  public static final RpcMethod<IssueSiteKey, SiteKey> ISSUE_SITE_KEY =
      new RpcMethod<>("access.call.issue-site-key.v1", IssueSiteKey.class, SiteKey.class);

  public static final RpcMethod<RevokeSiteKey, EmptyResponse> REVOKE_SITE_KEY =
      new RpcMethod<>("access.call.revoke-site-key.v1", RevokeSiteKey.class, EmptyResponse.class);

  /// Returns all identities but those of administrators, and records that the peer has them.
  public static final RpcMethod<ExportIdentities, IdentitySet> EXPORT_IDENTITIES =
      new RpcMethod<>(
          "access.call.export-identities.v1", ExportIdentities.class, IdentitySet.class);

  /// Makes the shared identities equal to the primary's, except for what was changed here. Fails
  /// with INVALID_REQUEST and changes nothing if one of them is malformed.
  public static final RpcMethod<IdentitySet, SkippedIdentities> APPLY_IDENTITIES =
      new RpcMethod<>(
          "access.call.apply-identities.v1", IdentitySet.class, SkippedIdentities.class, 300_000);

  /// Keeps the shared identities from all buckets until the next [#APPLY_IDENTITIES] succeeds,
  /// since the primary may have revoked some.
  public static final RpcMethod<SuspendIdentities, EmptyResponse> SUSPEND_IDENTITIES =
      new RpcMethod<>(
          "access.call.suspend-identities.v1", SuspendIdentities.class, EmptyResponse.class);

  /// Returns the names of the users that a removed user has had before them.
  public static final RpcMethod<ListReusedNames, ReusedNames> LIST_REUSED_NAMES =
      new RpcMethod<>("access.call.list-reused-names.v1", ListReusedNames.class, ReusedNames.class);

  public record ListReusedNames() {}

  public record ReusedNames(List<String> users) {
    public ReusedNames {
      users = List.copyOf(users);
    }
  }

  public record SuspendIdentities() {}

  /// The request for a key.
  ///
  /// @param handover whether this replica takes over, so that its own identities stay its own
  public record IssueSiteKey(List<String> buckets, boolean handover) {
    public IssueSiteKey {
      buckets = List.copyOf(buckets);
    }
  }

  public record SiteKey(String accessKey, String secretKey) {
    @Override
    public String toString() {
      return "SiteKey[" + accessKey + "]";
    }
  }

  /// The request to revoke the key.
  ///
  /// @param stops whether replication ends, so that a later invitation covers all identities
  public record RevokeSiteKey(boolean stops) {}

  public record ExportIdentities(List<String> buckets) {
    public ExportIdentities {
      buckets = List.copyOf(buckets);
    }
  }

  /// What a primary sends. A member that is missing is empty.
  ///
  /// @param externalUsers the people from a directory or an identity provider who have a quota
  /// @param revocations the primary's stamp of the latest revocation of temporary keys, by
  ///   `user/NAME` or `key/ACCESS_KEY`
  public record IdentitySet(
      List<SharedIdentity> identities,
      List<SharedUser> externalUsers,
      Map<String, Long> revocations) {
    public IdentitySet {
      identities = List.copyOf(identities);
      externalUsers = List.copyOf(requireNonNullElse(externalUsers, List.of()));
      revocations = Map.copyOf(requireNonNullElse(revocations, Map.of()));
    }

    public IdentitySet(List<SharedIdentity> identities) {
      this(identities, List.of(), Map.of());
    }
  }

  /// A policy, group, user or S3 key.
  ///
  /// @param id `policy/NAME`, `group/NAME`, `user/NAME` or `key/ACCESS_KEY`
  /// @param uses the ids of its policies and groups, or of a key's user
  /// @param document that of a policy, or the policy that narrows a key
  /// @param incarnation tells it from an earlier identity of its name; null if that is unknown
  public record SharedIdentity(
      String id,
      boolean disabled,
      List<String> uses,
      @Nullable String document,
      @Nullable SharedUser user,
      @Nullable SharedKey key,
      @Nullable String incarnation) {
    public SharedIdentity {
      uses = List.copyOf(uses);
    }

    public SharedIdentity(
        String id,
        boolean disabled,
        List<String> uses,
        @Nullable String document,
        @Nullable SharedUser user,
        @Nullable SharedKey key) {
      this(id, disabled, uses, document, user, key, null);
    }

    public SharedIdentity withDisabled(boolean value) {
      return new SharedIdentity(id, value, uses, document, user, key, incarnation);
    }

    public SharedIdentity withIncarnation(@Nullable String value) {
      return new SharedIdentity(id, disabled, uses, document, user, key, value);
    }
  }

  /// A user's value of `aws:username` and quota. A null limit is none.
  public record SharedUser(String spelling, @Nullable Long maxBytes, @Nullable Long maxBuckets) {}

  /// An S3 key. Its former grants are those that it has lost, or null.
  public record SharedKey(
      String secret,
      String description,
      Map<String, GrantLevel> grants,
      @Nullable Instant expires,
      @Nullable Map<String, GrantLevel> formerGrants) {
    public SharedKey {
      grants = Map.copyOf(grants);
      formerGrants =
          formerGrants == null || formerGrants.isEmpty() ? null : Map.copyOf(formerGrants);
    }

    public SharedKey(
        String secret,
        String description,
        Map<String, GrantLevel> grants,
        @Nullable Instant expires) {
      this(secret, description, grants, expires, null);
    }

    /// Leaves out the former grants, of which each site can know more than the other.
    public boolean isSameAs(@Nullable SharedKey other) {
      return other != null
          && equals(
              new SharedKey(
                  other.secret, other.description, other.grants, other.expires, formerGrants));
    }

    @Override
    public String toString() {
      return "SharedKey[]";
    }
  }

  /// Explains the first few identities that were not copied.
  ///
  /// @param changes the identities, quotas and revocations that have changed; a long one counts
  ///   once per KiB
  public record SkippedIdentities(List<String> notes, long changes) {
    public SkippedIdentities {
      notes = List.copyOf(notes);
    }
  }

  private SiteAccessContract() {}
}
