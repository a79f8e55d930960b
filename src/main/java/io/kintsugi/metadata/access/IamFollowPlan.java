package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.authorization.MinioPolicyTranslator;
import io.kintsugi.common.authorization.PolicyIntersection;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.IamImportContract.FollowIam;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.UserIdentity;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides what the users and keys of an import lose because they have lost it at its source.
///
/// The source is not trusted, so a plan never adds a right, and never lifts a Deny. It changes only
/// what came from that source, and no shared group or policy: a user whose policy has become
/// narrower gets the rights that are left as a policy of their own.
///
/// Each row remembers what the source last said, and is changed only when that changes. What an
/// administrator decides afterwards therefore stays. A row without such a record counts as having
/// all its rights from the source.
final class IamFollowPlan {
  private static final String OWN_POLICY_PREFIX = "minio-rights-";
  private static final String NO_STATEMENTS = "{\"Version\":\"2012-10-17\",\"Statement\":[]}";

  /// What the source last said about a user or key. It is stored as JSON.
  ///
  /// @param digest changes with the rights there
  /// @param policies the user's policies here that came from the source, like `groups`
  record SourceState(boolean active, String digest, List<String> policies, List<String> groups) {}

  /// The columns that tie a user or key to a source.
  ///
  /// @param accessKey its name at the source
  /// @param declared whether the configuration declares the user too
  /// @param origin of the archive that has created a key which follows no source yet
  record Link(
      String accessKey,
      @Nullable String source,
      @Nullable SourceState state,
      boolean declared,
      @Nullable IamFingerprint origin) {}

  /// A change for the audit log.
  ///
  /// @param reason a sentence for the report of the import
  record Change(String action, String subject, String reason) {}

  private final MinioIamArchive archive;
  private final IamFingerprint fingerprint;
  private final IdentitySnapshot existing;
  private final CredentialIssuer issuer;
  private final CredentialLineage lineage;
  private final FollowIam request;
  private final Map<String, List<String>> memberships;
  private final Map<String, Optional<String>> translations = new HashMap<>();
  private final Set<String> unmatchedKeys = new TreeSet<>();
  private final Set<String> followedUsers = new HashSet<>();
  private final List<Function<IdentityTransaction, Future<?>>> steps = new ArrayList<>();
  private final List<Change> changes = new ArrayList<>();
  private final List<String> widerLdapGroups;

  /// Blocks for as long as the translation of all policies takes.
  ///
  /// @param users by name, like `keys` by id
  IamFollowPlan(
      MinioIamArchive archive,
      IdentitySnapshot existing,
      Map<String, Link> users,
      Map<String, Link> keys,
      CredentialIssuer issuer,
      CredentialLineage lineage,
      FollowIam request) {
    this.archive = archive;
    fingerprint = IamFingerprint.of(archive);
    this.existing = existing;
    this.issuer = issuer;
    this.lineage = lineage;
    this.request = request;
    memberships = archive.groupsByMember();
    var followedKeys = new TreeMap<>(keys);
    var labels = findOwnLabels(keys.values());
    followedKeys.values().removeIf(link -> !labels.contains(link.origin()) && !follows(link));
    keys.values().stream()
        .filter(link -> !followedKeys.containsKey(link.accessKey()) && isOfUnknownServer(link))
        .forEach(link -> unmatchedKeys.add(link.accessKey()));
    new TreeMap<>(users)
        .forEach((name, link) -> {
          var key = existing.credentials().get(link.accessKey());
          boolean adopted =
              followedKeys.containsKey(link.accessKey())
                  && key != null
                  && key.credential().user().equals(name)
                  && !"".equals(link.source());
          if (existing.users().containsKey(name)
              && !name.equals(Principal.ADMIN_USER)
              && (adopted || request.source().equals(link.source()))) {
            followedUsers.add(name);
            planUser(name, link);
          }
        });
    followedKeys.values().forEach(this::planKey);
    widerLdapGroups = findWiderLdapGroups();
  }

  List<Change> changes() {
    return changes;
  }

  /// Returns the working keys that this source may have revoked, or may never have had.
  List<String> unmatchedKeys(Instant now) {
    return unmatchedKeys.stream().filter(id -> IamImportPlan.works(existing, id, now)).toList();
  }

  List<String> widerLdapGroups() {
    return widerLdapGroups;
  }

  /// Only its name ties a group to a DN of the source, so the operator decides what it loses.
  private List<String> findWiderLdapGroups() {
    var ldap = new MinioLdapMappings(archive, null);
    var limits = new HashMap<String, List<String>>();
    ldap.byDn()
        .forEach((dn, mapping) ->
            limits.put(
                ldap.groupNameOf(dn),
                policiesIn(mapping).stream().flatMap(name -> translate(name).stream()).toList()));
    var held = new HashMap<String, List<String>>();
    for (var group : existing.groups().values()) {
      if (group.name().startsWith(MinioLdapMappings.GROUP_PREFIX)
          && !group.disabled()
          && !archive.groups().containsKey(group.name())) {
        held.put(group.name(), group.policies().stream().map(this::documentOf).toList());
      }
    }
    if (held.isEmpty()) {
      return List.of();
    }
    // A DN that has no group here may have a Deny for the members of the others.
    return Stream.concat(held.keySet().stream(), limits.keySet().stream())
        .distinct()
        .filter(name ->
            isWider(held.getOrDefault(name, List.of()), limits.getOrDefault(name, List.of())))
        .sorted()
        .toList();
  }

  private static boolean isWider(List<String> policies, List<String> limits) {
    return !PolicyIntersection.allowsNoMore(policies, limits)
        || !PolicyIntersection.deniesNoLess(policies, limits);
  }

  boolean isEmpty() {
    return steps.isEmpty();
  }

  Future<Void> apply(IdentityTransaction tx) {
    return SequentialFutures.forEach(steps, step -> step.apply(tx));
  }

  /// Returns the labels of the archives of 1.0.0-rc.3 that count as this source's.
  private Set<IamFingerprint> findOwnLabels(Collection<Link> keys) {
    var labels = new HashSet<>(Set.of(IamFingerprint.ANY_SERVER));
    for (var link : keys) {
      if (link.origin() != null && link.origin().isLabel() && follows(link)) {
        labels.add(link.origin());
      }
    }
    return labels;
  }

  /// A key from `import iam`, or from another address of the server, follows once the source has
  /// shown that it has its secret, or that it has written its archive.
  private boolean follows(Link link) {
    var stored = existing.credentials().get(link.accessKey());
    if (stored == null || "".equals(link.source())) {
      return false;
    }
    if (link.origin() != null && link.origin().overlaps(fingerprint)) {
      return true;
    }
    var key = stored.credential();
    var entry = findEntry(key.id());
    boolean sameSecret =
        entry != null && issuer.hasSecret(stored, entry.path("secretKey").asText(""));
    if (request.source().equals(link.source() == null ? key.createdBy() : link.source())) {
      // 1.0.0-rc.3 has left no record if a declaration replaced the secret.
      return link.source() != null || !link.declared() || entry == null || sameSecret;
    }
    return (link.source() == null || request.firstPass())
        && sameSecret
        && key.description().equals(IamImportPlan.descriptionOf(requireNonNull(entry)));
  }

  /// Up to 1.0.0-rc.3, only the description tells that a key has come from an archive.
  private boolean isOfUnknownServer(Link link) {
    var stored = existing.credentials().get(link.accessKey());
    if (stored == null || link.source() != null) {
      return false;
    }
    var key = stored.credential();
    return link.origin() != null
        || (key.description().equals(IamImportPlan.DEFAULT_DESCRIPTION)
            && (key.createdBy() == null || !key.createdBy().startsWith("import:")));
  }

  private @Nullable JsonNode findEntry(String accessKey) {
    return archive.users().getOrDefault(accessKey, archive.serviceAccounts().get(accessKey));
  }

  /// MinIO denies everything to the members of a disabled group.
  private boolean isActiveUser(String accessKey) {
    var user = archive.users().get(accessKey);
    return user != null
        && IamImportPlan.isEnabled(user)
        && memberships.getOrDefault(accessKey, List.of()).stream()
            .allMatch(
                group -> IamImportPlan.isEnabled(requireNonNull(archive.groups().get(group))));
  }

  private void planUser(String name, Link link) {
    var current = requireNonNull(existing.users().get(name)).identity();
    var accessKey = link.accessKey();
    if (!archive.users().containsKey(accessKey)) {
      disableUser(name, current, "It was removed in MinIO");
      record("app_user", "name", name, null);
      return;
    }

    var sourceGroups = memberships.getOrDefault(accessKey, List.of());
    var sourcePolicies = new TreeSet<>(policiesIn(archive.userMappings().get(accessKey)));
    sourceGroups.forEach(
        group -> sourcePolicies.addAll(policiesIn(archive.groupMappings().get(group))));
    var limits = sourcePolicies.stream().flatMap(policy -> translate(policy).stream()).toList();
    var joined = sourceGroups.stream().map(IamImportPlan::replaceInvalidCharacters).toList();
    var attached = sourcePolicies.stream().map(IamImportPlan::replaceInvalidCharacters).toList();
    var last = link.state();
    var state =
        new SourceState(
            isActiveUser(accessKey),
            Digests.sha256Hex(joined.toString() + limits),
            fromSource(current.policies(), last == null ? null : last.policies(), attached),
            fromSource(current.groups(), last == null ? null : last.groups(), joined));

    var next = current;
    if (last == null || !last.digest().equals(state.digest())) {
      next = narrow(name, current, state, joined, limits);
    }
    if (!state.active() && (last == null || last.active())) {
      disableUser(name, next, "It is disabled in MinIO");
    }
    if (!state.equals(last) || !request.source().equals(link.source())) {
      record("app_user", "name", name, state);
    }
  }

  private static List<String> fromSource(
      List<String> here, @Nullable List<String> earlier, List<String> there) {
    return here.stream()
        .filter(name -> earlier == null || earlier.contains(name) || there.contains(name))
        .toList();
  }

  /// Takes away the groups and policies that exceed the user's rights at the source.
  private UserIdentity narrow(
      String name,
      UserIdentity current,
      SourceState state,
      List<String> joined,
      List<String> limits) {
    var own = OWN_POLICY_PREFIX + name;
    var kept = new ArrayList<String>();
    var dropped = new ArrayList<String>();
    var policies = new TreeSet<>(current.policies());
    var groups = new TreeSet<>(current.groups());
    for (var policy : state.policies()) {
      var documents = List.of(documentOf(policy));
      if (!policy.equals(own) && PolicyIntersection.allowsNoMore(documents, limits)) {
        kept.addAll(documents);
      } else if (!policy.equals(own)) {
        dropped.addAll(documents);
        policies.remove(policy);
      }
    }
    for (var groupName : state.groups()) {
      var group = existing.groups().get(groupName);
      if (group == null) {
        // A missing group stays attached, and so denies everything.
        continue;
      }
      var documents = group.policies().stream().map(this::documentOf).toList();
      boolean stays =
          joined.contains(groupName) && PolicyIntersection.allowsNoMore(documents, limits);
      for (var document : documents) {
        (group.disabled() ? BucketPolicyParser.keepDenyStatements(document) : Optional.of(document))
            .ifPresent((stays ? kept : dropped)::add);
      }
      if (!stays) {
        groups.remove(groupName);
      }
    }
    if (current.policies().contains(own)) {
      dropped.add(documentOf(own));
    }

    Optional<String> remainder;
    try {
      remainder = PolicyIntersection.intersect(dropped, limits, kept);
    } catch (IllegalArgumentException _) {
      return disableUser(name, current, "Its narrower rights in MinIO do not fit into a policy");
    }
    remainder.ifPresent(_ -> policies.add(own));
    var document = remainder.orElse(NO_STATEMENTS);
    var next = new UserIdentity(current.disabled(), List.copyOf(groups), List.copyOf(policies));
    boolean rewritten = policies.contains(own) && !document.equals(existing.policies().get(own));
    if (!rewritten && next.equals(current)) {
      return current;
    }
    if ((rewritten && !mayWrite(own, name))
        || policies.size() > IdentityTransaction.MAX_ATTACHED_POLICIES) {
      return disableUser(name, current, "Its narrower rights in MinIO cannot be stored as " + own);
    }
    if (rewritten) {
      steps.add(tx -> tx.putPolicy(own, document));
    }
    steps.add(tx -> tx.putIdentity(name, next));
    changes.add(
        new Change(
            "changeUserRights",
            "user " + name,
            "It has lost rights in MinIO, and now has the policies %s and the groups %s."
                .formatted(policies, groups)));
    return next;
  }

  /// A policy of this name may be an administrator's, or may have been attached to others since.
  private boolean mayWrite(String policy, String user) {
    return AccessSyntax.isGroupOrPolicyName(policy)
        && (!existing.policies().containsKey(policy)
            || (existing.groups().values().stream()
                    .noneMatch(group -> group.policies().contains(policy))
                && existing.users().values().stream()
                    .allMatch(each ->
                        each.name().equals(user) == each.identity().policies().contains(policy))));
  }

  private String documentOf(String policy) {
    var builtIn = BuiltInPolicies.DOCUMENTS.getOrDefault(policy, BuiltInPolicies.DENY_ALL);
    return existing.policies().getOrDefault(policy, builtIn);
  }

  private static List<String> policiesIn(@Nullable JsonNode mapping) {
    var text = mapping == null ? "" : mapping.path("policy").asText("");
    return Stream.of(text.split(",", -1)).map(String::strip).filter(n -> !n.isEmpty()).toList();
  }

  private Optional<String> translate(String policy) {
    return translations.computeIfAbsent(
        policy,
        _ ->
            Optional.ofNullable(archive.policies().get(policy))
                .map(source -> MinioPolicyTranslator.translate(source).document())
                .or(() -> Optional.ofNullable(BuiltInPolicies.DOCUMENTS.get(policy))));
  }

  private UserIdentity disableUser(String name, UserIdentity current, String reason) {
    var change = new ChangeUser(name, true, NameChanges.NONE, NameChanges.NONE);
    steps.add(tx -> IdentityRepository.changeUser(tx, change));
    if (!current.disabled()) {
      changes.add(new Change("disableUser", "user " + name, reason + ", so it is disabled here."));
    }
    return new UserIdentity(true, current.groups(), current.policies());
  }

  private void planKey(Link link) {
    var id = link.accessKey();
    var stored = requireNonNull(existing.credentials().get(id));
    var key = stored.credential();
    var entry = findEntry(id);
    boolean ofUser = archive.users().containsKey(id);
    var parent = ofUser || entry == null ? id : entry.path("parent").asText();
    boolean parentListed = archive.users().containsKey(parent);
    if (entry == null
        || !key.user()
            .equals(parentListed ? AccessSyntax.toUserName(parent) : Principal.ADMIN_USER)) {
      disableKey(key, "It was removed in MinIO");
      record("credential", "id", id, null);
      return;
    }

    var secret = entry.path("secretKey").asText("");
    if (link.origin() != null && !issuer.hasSecret(stored, secret)) {
      // A source that has never shown the secret must not get the key by choosing another.
      disableKey(key, "Its secret here is no longer the one in MinIO");
      record("credential", "id", id, null);
      return;
    }
    var last = link.state();
    var digest = last == null ? "" : last.digest();
    var narrowed = key;
    boolean usable = AccessSyntax.isSecretKey(secret);
    try {
      var policy = ofUser ? null : IamImportPlan.narrowingPolicy(entry, new ArrayList<>());
      var expires = IamImportPlan.expiry(entry.path("expiration"));
      digest = Digests.sha256Hex(expires + " " + policy);
      if (last == null || !last.digest().equals(digest)) {
        narrowed = narrow(key, policy, expires);
      }
    } catch (IamImportPlan.Skipped | IllegalArgumentException _) {
      usable = false;
    }
    boolean active =
        usable
            && (ofUser || IamImportPlan.isEnabled(entry))
            && (!parentListed || followedUsers.contains(key.user()) || isActiveUser(parent));

    boolean newSecret = usable && !issuer.hasSecret(stored, secret);
    if (newSecret) {
      steps.add(tx -> lineage.replaceSecretOfSource(tx, key));
      changes.add(new Change("changeS3Key", "key " + id, "It has the new secret from MinIO."));
    }
    if (usable && (newSecret || !narrowed.equals(key))) {
      var next = issuer.protect(new IssuedCredential(narrowed, secret));
      steps.add(tx -> CredentialRepository.update(tx, next));
    }
    if (usable && !narrowed.equals(key)) {
      var reason = "It has the narrower policy or earlier expiry from MinIO.";
      changes.add(new Change("changeS3KeyRights", "key " + id, reason));
    }
    if (!active && (last == null || last.active())) {
      disableKey(key, usable ? "It is disabled in MinIO" : "Its change in MinIO is not valid here");
    }
    var state = new SourceState(active, digest, List.of(), List.of());
    if (newSecret || !state.equals(last) || !request.source().equals(link.source())) {
      record("credential", "id", id, state);
    }
  }

  private static Credential narrow(
      Credential key, @Nullable String sourcePolicy, @Nullable Instant sourceExpiry) {
    var policy = key.policy();
    if (policy == null) {
      policy = sourcePolicy;
    } else if (sourcePolicy != null && !sourcePolicy.equals(policy)) {
      policy =
          PolicyIntersection.intersect(List.of(policy), List.of(sourcePolicy), List.of())
              .orElse(NO_STATEMENTS);
    }
    var expires = key.expires();
    if (sourceExpiry != null && (expires == null || sourceExpiry.isBefore(expires))) {
      expires = sourceExpiry;
    }
    return new Credential(
        key.id(),
        key.kind(),
        key.user(),
        key.description(),
        key.permissions(),
        key.grants(),
        key.created(),
        expires,
        policy,
        key.disabled(),
        key.createdBy());
  }

  private void disableKey(Credential key, String reason) {
    steps.add(tx -> KeyWriter.setDisabled(tx, key, true));
    if (!key.disabled()) {
      changes.add(
          new Change("disableS3Key", "key " + key.id(), reason + ", so it is disabled here."));
    }
  }

  /// Without a state the row stops following, so a later one of its name at the source is another.
  private void record(String table, String column, String id, @Nullable SourceState state) {
    steps.add(tx ->
        tx.query(
            "UPDATE %s SET import_source = $2, import_state = $3 WHERE %s = $1"
                .formatted(table, column),
            id,
            state == null ? "" : request.source(),
            state == null ? null : JsonCodec.encodeToString(state)));
  }
}
