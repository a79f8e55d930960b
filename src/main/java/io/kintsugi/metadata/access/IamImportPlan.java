package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.authorization.MinioDecisionComparison;
import io.kintsugi.common.authorization.MinioPolicyTranslator;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.IamImportContract.IamImportReport;
import io.kintsugi.contract.access.IamImportContract.IamItem;
import io.kintsugi.contract.access.IamImportContract.IamItemKind;
import io.kintsugi.contract.access.IamImportContract.IamItemOutcome;
import io.kintsugi.contract.access.IamImportContract.ImportIam;
import io.kintsugi.contract.access.IamImportContract.SourceLimits;
import io.kintsugi.contract.access.IdentityContract.Group;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.UserIdentity;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides what the import of a [MinioIamArchive] creates.
///
/// Nothing that exists is changed, and nothing that was removed returns. A policy may hold a Deny,
/// so whatever depends on a skipped item is skipped too: a group on its policies, a user on
/// policies and groups, and a service account on its user. A user of the same name counts as the
/// same only if it also has the same key, since the import would otherwise take it over.
///
/// A source server is not trusted. What exceeds its [SourceLimits] is skipped and left to an
/// administrator.
final class IamImportPlan {
  private static final String RENAMED_POLICY_PREFIX = "minio-";
  private static final String DIFFERENT = "A different one of this name exists.";
  private static final String REMOVED = "One of this name was removed here.";
  private static final int MAX_DESCRIPTION_LENGTH = 200;
  static final String DEFAULT_DESCRIPTION = "Imported from MinIO";
  private static final String CONFIRM =
      " If you trust it, import it from an archive of MinIO's users (`kintsugi import iam`).";

  /// Ends the planning of one item.
  static final class Skipped extends RuntimeException {
    private static final long serialVersionUID = 1;

    Skipped(String reason) {
      super(reason, null, false, false);
    }
  }

  private interface Step {
    IamItemOutcome plan(String name, JsonNode source, List<String> notes);
  }

  private final Map<String, String> newPolicies = new LinkedHashMap<>();
  private final Map<String, Group> newGroups = new LinkedHashMap<>();
  private final Map<String, UserIdentity> newUsers = new LinkedHashMap<>();
  private final Map<String, StoredCredential> newKeys = new LinkedHashMap<>();
  private final List<IamItem> items = new ArrayList<>();

  // The items that exist after the import as the archive describes them, by their name in it.
  private final Map<String, String> policyNames = new HashMap<>();
  private final Map<String, Group> groups = new HashMap<>();
  private final Map<String, String> userNames = new HashMap<>();
  private final Set<String> ldapGroups = new HashSet<>();

  private final Map<String, MinioPolicyTranslator.Translation> translations = new HashMap<>();
  private final Map<String, Set<String>> policiesByUser = new HashMap<>();
  private final Map<String, List<String>> memberships;
  private final MinioIamArchive archive;
  private final MinioLdapMappings ldap;
  private final IamFingerprint fingerprint;
  private final IdentitySnapshot existing;
  private final CredentialIssuer issuer;
  private final @Nullable String rootUser;
  private final @Nullable MinioDecisionComparison comparison;
  private final Instant now;
  private final @Nullable SourceLimits limits;
  private final NavigableSet<String> otherBuckets = new TreeSet<>();
  private final Set<String> policiesForOtherBuckets = new HashSet<>();
  private final Set<String> keysOfSource = new TreeSet<>();
  private final Set<String> endedKeysOfSource = new TreeSet<>();

  /// Blocks for as long as the translation of all policies takes.
  IamImportPlan(
      MinioIamArchive archive,
      MinioLdapMappings ldap,
      IdentitySnapshot existing,
      CredentialIssuer issuer,
      ImportIam request,
      Instant now) {
    this.archive = archive;
    this.ldap = ldap;
    fingerprint = IamFingerprint.of(archive);
    this.existing = existing;
    this.issuer = issuer;
    rootUser = request.rootUser();
    var bucketPolicies = request.bucketPolicies();
    comparison = bucketPolicies == null ? null : new MinioDecisionComparison(bucketPolicies);
    this.now = now;
    limits = request.limits();
    if (limits != null) {
      otherBuckets.addAll(limits.otherBuckets());
      var source = requireNonNull(request.creator()).credentialId();
      existing
          .credentials()
          .forEach((id, key) -> {
            if (source.equals(key.credential().createdBy())) {
              (worksHere(id) ? keysOfSource : endedKeysOfSource).add(id);
            }
          });
    }
    BuiltInPolicies.DOCUMENTS.forEach((name, document) -> {
      policyNames.put(name, name);
      translations.put(name, new MinioPolicyTranslator.Translation(document, List.of()));
    });
    memberships = archive.groupsByMember();
    planAll(IamItemKind.POLICY, archive.policies(), this::planPolicy);
    translations.forEach((name, policy) -> {
      if (MinioPolicyTranslator.mayAllowIn(policy.document(), otherBuckets)) {
        policiesForOtherBuckets.add(name);
      }
    });
    planAll(IamItemKind.GROUP, archive.groups(), this::planGroup);
    planAll(IamItemKind.USER, archive.users(), this::planUser);
    planAll(IamItemKind.KEY, archive.serviceAccounts(), this::planServiceAccount);
    planAll(IamItemKind.GROUP, ldap.byDn(), this::planLdapGroup);
    planAll(IamItemKind.MAPPING, ldap.byDn(), (dn, _, notes) -> planLdapMapping(dn, notes));
    var external = new TreeSet<>(archive.mappingsOfExternalUsers().keySet());
    external.addAll(archive.mappingsOfExternalGroups().keySet());
    external.removeAll(ldap.byDn().keySet());
    var note = List.of("The archive has no such user or group; it belongs to OpenID.");
    external.forEach(name -> report(IamItemKind.MAPPING, name, IamItemOutcome.SKIPPED, note));
    var onlyHere = List.of("It works only here. If it was removed from MinIO, revoke it here too.");
    for (var id : keysOfSource) {
      if (worksHere(id)
          && !archive.users().containsKey(id)
          && !archive.serviceAccounts().containsKey(id)) {
        report(IamItemKind.KEY, id, IamItemOutcome.SKIPPED, onlyHere);
      }
    }
    var ended = List.of("It was removed there, and does not work here.");
    endedKeysOfSource.stream()
        .filter(
            id -> !archive.users().containsKey(id) && !archive.serviceAccounts().containsKey(id))
        .forEach(id -> report(IamItemKind.KEY, id, IamItemOutcome.UNCHANGED, ended));
    if (!request.dryRun()) {
      keysOfSource.addAll(newKeys.keySet());
    }
  }

  private boolean worksHere(String accessKey) {
    return works(existing, accessKey, now);
  }

  static boolean works(IdentitySnapshot existing, String accessKey, Instant now) {
    var stored = existing.credentials().get(accessKey);
    if (stored == null || stored.credential().kind() != CredentialKind.S3_KEY) {
      return false;
    }
    var key = stored.credential();
    return !key.disabled()
        && !key.toPrincipal().hasExpiredAt(now)
        && !requireNonNull(existing.users().get(key.user())).identity().disabled();
  }

  IamImportReport report() {
    return new IamImportReport(items, List.copyOf(keysOfSource));
  }

  List<String> newAccessKeys() {
    return List.copyOf(newKeys.keySet());
  }

  Future<Void> apply(IdentityTransaction tx, PasswordRepository passwords) {
    var steps = new ArrayList<Supplier<Future<?>>>();
    newPolicies.forEach((name, document) -> steps.add(() -> tx.putPolicy(name, document)));
    newGroups.forEach((name, group) ->
        steps.add(() -> tx.putGroup(name, group.disabled(), List.of(), group.policies())));
    userNames.forEach((accessKey, name) -> {
      var identity = newUsers.get(name);
      if (identity != null) {
        steps.add(() -> tx.insertUser(name, accessKey));
        steps.add(() -> tx.putIdentity(name, identity));
        steps.add(() -> passwords.followKey(tx, name, accessKey));
      }
    });
    newKeys.values().forEach(key -> steps.add(() -> CredentialRepository.insert(tx, key)));
    if (limits == null) {
      steps.add(() ->
          tx.query(
              "UPDATE credential SET import_source = $2 WHERE id = ANY ($1)",
              IdentityTransaction.toArray(newAccessKeys()),
              fingerprint.encode()));
    }
    return SequentialFutures.forEach(steps, Supplier::get);
  }

  private void planAll(IamItemKind kind, Map<String, JsonNode> sources, Step step) {
    sources.forEach((name, source) -> {
      var notes = new ArrayList<String>();
      try {
        report(kind, name, step.plan(name, source, notes), notes);
      } catch (Skipped e) {
        var stays =
            (kind == IamItemKind.USER || kind == IamItemKind.KEY) && worksHere(name)
                ? " Its key works here, with the rights that it has here."
                : "";
        report(kind, name, IamItemOutcome.SKIPPED, List.of(e.getMessage() + stays));
      }
    });
  }

  private void report(IamItemKind kind, String name, IamItemOutcome outcome, List<String> notes) {
    items.add(
        new IamItem(
            kind, printable(name), outcome, notes.stream().map(IamImportPlan::printable).toList()));
  }

  private static String printable(String text) {
    return text.replaceAll("[\\p{Cc}\\p{Cs}\\p{Cf}]", "?");
  }

  private static void require(boolean condition, String reason) {
    if (!condition) {
      throw new Skipped(reason);
    }
  }

  private IamItemOutcome planPolicy(String sourceName, JsonNode source, List<String> notes) {
    var translation = MinioPolicyTranslator.translate(source);
    var document = translation.document();
    var builtIn = BuiltInPolicies.DOCUMENTS.get(sourceName);
    notes.addAll(translation.notes());
    if (document.equals(builtIn)) {
      return IamItemOutcome.UNCHANGED;
    }
    policyNames.remove(sourceName);
    var name = toName(builtIn == null ? sourceName : RENAMED_POLICY_PREFIX + sourceName);
    noteRenaming(sourceName, name, notes);
    var current = existing.policies().get(name);
    var outcome =
        decide(
            "policy",
            name,
            current == null ? null : MinioPolicyTranslator.withoutSource(current),
            document,
            newPolicies);
    policyNames.put(sourceName, name);
    translations.put(name, translation);
    return outcome;
  }

  private IamItemOutcome planGroup(String sourceName, JsonNode source, List<String> notes) {
    var name = toName(sourceName);
    noteRenaming(sourceName, name, notes);
    var policies = policiesOf(archive.groupMappings().get(sourceName));
    var group = new Group(name, !isEnabled(source), List.of(), policies, List.of());
    var outcome = decide("group", name, existing.groups().get(name), group, newGroups);
    groups.put(sourceName, group);
    return outcome;
  }

  private IamItemOutcome planLdapGroup(String dn, JsonNode mapping, List<String> notes) {
    var name = toName(ldap.groupNameOf(dn));
    noteRenaming(dn, name, notes);
    var group = new Group(name, false, List.of(), policiesOf(mapping), List.of());
    var current = existing.groups().get(name);
    require(
        current != null
            || !ldap.isGiven(name)
            || Collections.disjoint(group.policies(), policiesForOtherBuckets),
        "It would reach buckets outside this import." + CONFIRM);
    var outcome = decide("group", name, current, group, newGroups);
    ldapGroups.add(dn);
    return outcome;
  }

  private IamItemOutcome planLdapMapping(String dn, List<String> notes) {
    var group = ldap.groupNameOf(dn);
    require(
        ldapGroups.contains(dn),
        existing.groups().containsKey(group)
            ? "The group %s has other rights here. Make them equal. %s"
                .formatted(group, ldap.adviseOn(dn))
            : "The group for its policies was not imported.");
    var mapped = ldap.mappedGroupOf(dn);
    require(mapped != null, ldap.adviseOn(dn));
    if (!group.equals(mapped)) {
      notes.add("[ldap.groups] gives it the group " + mapped + " instead.");
    }
    return IamItemOutcome.UNCHANGED;
  }

  private <T> IamItemOutcome decide(
      String kind, String name, @Nullable T current, T wanted, Map<String, T> created) {
    if (current != null) {
      require(current.equals(wanted), DIFFERENT);
      return IamItemOutcome.UNCHANGED;
    }
    require(!existing.wasRemoved(kind, name), REMOVED);
    require(
        limits == null || limits.mayAdd(),
        "It does not exist here, and only the first pass of an import adds users and keys."
            + CONFIRM);
    require(created.putIfAbsent(name, wanted) == null, "Another one in the archive has this name.");
    return IamItemOutcome.CREATED;
  }

  private static String toName(String source) {
    var name = replaceInvalidCharacters(source);
    require(AccessSyntax.isGroupOrPolicyName(name), "Its name is not valid here.");
    return name;
  }

  static String replaceInvalidCharacters(String name) {
    return name.replaceAll("[^A-Za-z0-9._@+=-]", "-");
  }

  private static void noteRenaming(String sourceName, String name, List<String> notes) {
    if (!name.equals(sourceName)) {
      notes.add("It is named " + name + " here.");
    }
  }

  /// An unknown state counts as disabled.
  static boolean isEnabled(JsonNode source) {
    var status = source.path("status").asText();
    return status.equals("enabled") || status.equals("on");
  }

  private List<String> policiesOf(@Nullable JsonNode mapping) {
    var names = new TreeSet<String>();
    if (mapping != null) {
      require(mapping.path("policy").isTextual(), "Its policies cannot be read.");
      for (var part : mapping.path("policy").asText().split(",", -1)) {
        if (!part.isBlank()) {
          names.add(imported(policyNames, "policy", part.strip()));
        }
      }
    }
    require(names.size() <= IdentityTransaction.MAX_ATTACHED_POLICIES, "It has too many policies.");
    return List.copyOf(names);
  }

  private static <T> T imported(Map<String, T> known, String kind, String name) {
    var found = known.get(name);
    if (found == null) {
      var shown = name.substring(0, Math.min(name.length(), MAX_DESCRIPTION_LENGTH));
      throw new Skipped("Its %s %s was not imported.".formatted(kind, shown));
    }
    return found;
  }

  private IamItemOutcome planUser(String accessKey, JsonNode source, List<String> notes) {
    var name = AccessSyntax.toUserName(accessKey);
    require(
        AccessSyntax.isUserName(name)
            && !name.equals(Principal.ADMIN_USER)
            && !name.equals(UserRepository.ANONYMOUS_USER_ID),
        "Its name is not valid here, or is reserved.");
    require(
        name.equals(accessKey) || !archive.users().containsKey(name),
        "Its name here would be that of another user in the archive.");
    var policies = policiesOf(archive.userMappings().get(accessKey));
    var effective = new TreeSet<>(policies);
    var groupNames = new TreeSet<String>();
    boolean disabled = !isEnabled(source);
    for (var sourceGroup : memberships.getOrDefault(accessKey, List.of())) {
      var group = imported(groups, "group", sourceGroup);
      groupNames.add(group.name());
      effective.addAll(group.policies());
      if (group.disabled() && !disabled) {
        disabled = true;
        notes.add("It is disabled, since MinIO denies everything to members of a disabled group.");
      }
    }
    require(
        groupNames.size() <= IdentityTransaction.MAX_GROUPS_PER_USER, "It has too many groups.");

    noteRenaming(accessKey, name, notes);
    var identity = new UserIdentity(disabled, List.copyOf(groupNames), policies);
    var key = newKey(accessKey, source, name, Map.of(), null, null, false);
    var current = existing.users().get(name);
    IamItemOutcome outcome;
    if (current == null) {
      require(!existing.credentials().containsKey(accessKey), "Its access key is in use.");
      require(!existing.wasRemoved("key", accessKey), "Its access key was revoked here.");
      requireMayCreate(
          accessKey,
          !Collections.disjoint(effective, policiesForOtherBuckets) || isNamedOutside(name));
      outcome = decide("user", name, null, identity, newUsers);
      newKeys.put(accessKey, issuer.protect(key));
    } else {
      require(current.identity().equals(identity) && exists(key), DIFFERENT);
      outcome = IamItemOutcome.UNCHANGED;
    }
    userNames.put(accessKey, name);
    policiesByUser.put(name, effective);
    noteDifferences(key.credential().withDisabled(disabled), accessKey, notes);
    return outcome;
  }

  private boolean isNamedOutside(String user) {
    return limits != null && limits.namedUsers().contains(user);
  }

  private void requireMayCreate(String accessKey, boolean reachesOtherBuckets) {
    require(!issuer.isConfiguredKey(accessKey), "Its access key is that of the root user here.");
    require(!reachesOtherBuckets, "It would reach buckets outside this import." + CONFIRM);
  }

  private List<String> documentsOf(Set<String> policies) {
    return policies.stream()
        .map(name -> requireNonNull(translations.get(name)).document())
        .toList();
  }

  /// Adds how the rights of a key differ from those that it has in MinIO.
  private void noteDifferences(Credential key, String spelling, List<String> notes) {
    if (comparison == null || key.disabled()) {
      return;
    }
    var policies = policiesByUser.getOrDefault(key.user(), Set.of());
    for (var name : policies) {
      requireNonNull(translations.get(name))
          .notes()
          .forEach(note -> notes.add("Policy " + name + ": " + note));
    }
    notes.addAll(
        comparison.describe(
            key.toPrincipal().withSpelling(spelling).withAttachedPolicies(documentsOf(policies))));
  }

  private IamItemOutcome planServiceAccount(String accessKey, JsonNode source, List<String> notes) {
    var parent = source.path("parent").asText();
    boolean ofUser = archive.users().containsKey(parent);
    require(
        ofUser || !MinioLdapMappings.isDn(parent),
        "It belongs to %.200s in the LDAP directory, whose people have only temporary keys here. Give its application a key of a local user."
            .formatted(parent));
    require(
        ofUser || parent.equals(rootUser),
        "Its parent %.64s is not a user in the archive. If that is MinIO's root user, name it as such."
            .formatted(parent));
    var user = ofUser ? imported(userNames, "user", parent) : Principal.ADMIN_USER;
    var policy = narrowingPolicy(source, notes);
    require(
        policy == null
            || ofUser
            || user.equals(parent)
            || !MinioPolicyTranslator.usesUserName(policy),
        "Its user is named " + user + ", which changes the meaning of aws:username in its policy.");
    var expires = expiry(source.path("expiration"));
    require(expires == null || expires.isAfter(now), "It has expired.");
    var grants =
        ofUser ? Map.<String, GrantLevel>of() : Map.of(Principal.ALL_BUCKETS, GrantLevel.OWNER);
    var key = newKey(accessKey, source, user, grants, expires, policy, !isEnabled(source));
    noteDifferences(key.credential(), ofUser ? parent : user, notes);
    if (existing.credentials().containsKey(accessKey)) {
      require(exists(key), DIFFERENT);
      return IamItemOutcome.UNCHANGED;
    }
    require(!key.credential().namesItsUser(), "Its access key is a spelling of its user's name.");
    boolean parentReaches =
        ofUser
            ? !Collections.disjoint(
                    requireNonNull(policiesByUser.get(user)), policiesForOtherBuckets)
                || isNamedOutside(user)
            : !otherBuckets.isEmpty();
    requireMayCreate(
        accessKey,
        parentReaches
            && (policy == null || MinioPolicyTranslator.mayAllowIn(policy, otherBuckets)));
    return decide("key", accessKey, null, issuer.protect(key), newKeys);
  }

  /// An absent or entirely empty policy means that the account has the rights of its parent.
  static @Nullable String narrowingPolicy(JsonNode source, List<String> notes) {
    var policy = source.path("sessionPolicy");
    if (policy.isMissingNode() || policy.isNull()) {
      require(
          source.at("/claims/sa-policy").asText().equals("inherited-policy"),
          "The archive lacks its policy.");
      return null;
    }
    if (MinioPolicyTranslator.isEmpty(policy)) {
      return null;
    }
    var translation = MinioPolicyTranslator.translate(policy);
    notes.addAll(translation.notes());
    return translation.document();
  }

  /// MinIO writes the start of 1970, or of the year 1, for an account that does not expire.
  static @Nullable Instant expiry(JsonNode value) {
    if (value.isMissingNode() || value.isNull()) {
      return null;
    }
    try {
      var time = OffsetDateTime.parse(value.asText());
      require(time.getYear() <= 9999, "Its expiry cannot be read.");
      return time.toEpochSecond() == 0 || time.getYear() == 1 ? null : time.toInstant();
    } catch (DateTimeException _) {
      throw new Skipped("Its expiry cannot be read.");
    }
  }

  private IssuedCredential newKey(
      String accessKey,
      JsonNode source,
      String user,
      Map<String, GrantLevel> grants,
      @Nullable Instant expires,
      @Nullable String policy,
      boolean disabled) {
    var request =
        new CreateCredential(
            CredentialKind.S3_KEY,
            user,
            descriptionOf(source),
            null,
            grants,
            expires,
            policy,
            new ChosenKey(accessKey, source.path("secretKey").asText("")));
    try {
      var issued = issuer.generate(request, List.of());
      return new IssuedCredential(issued.credential().withDisabled(disabled), issued.secret());
    } catch (KintsugiException e) {
      throw new Skipped("Its key is not valid here: " + e.text());
    }
  }

  static String descriptionOf(JsonNode source) {
    var text =
        Stream.of(source.path("name").asText(""), source.path("description").asText(""))
            .filter(part -> !part.isEmpty())
            .collect(Collectors.joining(": "));
    return text.isEmpty()
        ? DEFAULT_DESCRIPTION
        : printable(text.substring(0, Math.min(text.length(), MAX_DESCRIPTION_LENGTH)));
  }

  private boolean exists(IssuedCredential key) {
    var wanted = key.credential();
    var stored = existing.credentials().get(wanted.id());
    return stored != null
        && stored.credential().toPrincipal().equals(wanted.toPrincipal())
        && stored.credential().disabled() == wanted.disabled()
        && issuer.hasSecret(stored, key.secret());
  }
}
