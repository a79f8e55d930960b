package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.SiteAccessContract.IdentitySet;
import io.kintsugi.contract.access.SiteAccessContract.SharedIdentity;
import io.kintsugi.contract.access.SiteAccessContract.SharedUser;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.Pure;
import io.kintsugi.metadata.access.IdentityAgreement.DisabledBy;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The changes that make a replica's shared identities equal to those of its untrusted primary.
///
/// An identity is skipped if a local one has its name, or if it uses a skipped one, which may hold
/// a Deny. If this site has a skipped one already, that is disabled. One that the primary no longer
/// has is removed, or only disabled if this site wrote it or still uses it.
///
/// What was removed, disabled or changed here since the [IdentityAgreement] stays so. If both sites
/// have changed the rights, neither version is known to be the narrower, and the identity is
/// skipped.
///
/// @param accepted by id, whether they have changed or not
/// @param replaced the users whose names now belong to others. They are removed before the writes
/// @param agreed the agreements that have changed, by id
@Pure
record SharedIdentityPlan(
    Map<String, SharedIdentity> accepted,
    List<SharedIdentity> replaced,
    List<SharedIdentity> written,
    List<SharedIdentity> disabled,
    List<SharedIdentity> removed,
    Map<String, IdentityAgreement> agreed,
    List<String> notes) {
  static final int MAX_IDENTITIES = 20_000;
  private static final int MAX_REVOCATIONS = 2 * MAX_IDENTITIES;
  static final String ADMIN = "user/" + Principal.ADMIN_USER;

  /// Gateways cache the text of all policies of a key, which a short list of names can multiply.
  private static final long MAX_POLICY_CHARS = 256 * 1024;

  private static final long MAX_POLICY_CHARS_OF_ALL_KEYS = 32 * 1024 * 1024;
  private static final Instant LATEST_EXPIRY = Instant.parse("9999-12-31T23:59:59.999Z");

  /// Each kind uses only earlier ones.
  enum Kind implements LabeledEnum {
    POLICY,
    GROUP,
    USER,
    KEY;

    static Kind of(SharedIdentity identity) {
      return LabeledEnum.find(Kind.class, identity.id().split("/", 2)[0])
          .orElseThrow(() -> AccessValidator.invalid("identity", "is of an unknown kind"));
    }

    List<String> usedBy(SharedIdentity identity) {
      var ids = identity.uses().stream().filter(id -> id.startsWith(label() + "/"));
      return ids.map(SharedIdentityPlan::nameOf).toList();
    }
  }

  /// An identity of this site.
  ///
  /// @param withheld whether it must neither leave the site nor be changed by the other one
  record StoredIdentity(SharedIdentity identity, SharingState state, boolean withheld) {
    boolean isShared() {
      return state != SharingState.LOCAL && !withheld;
    }
  }

  static String nameOf(String id) {
    return id.substring(id.indexOf('/') + 1);
  }

  /// @param stored by id, in the order of their kinds
  /// @param agreements by id, also those of the wanted identities that this site lacks
  static SharedIdentityPlan of(
      IdentitySet wanted,
      SequencedMap<String, StoredIdentity> stored,
      Map<String, IdentityAgreement> agreements,
      Predicate<String> isConfiguredKey) {
    var plan =
        new SharedIdentityPlan(
            new HashMap<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new HashMap<>(),
            new ArrayList<>());
    var pinned = findPinned(stored);
    plan.accept(wanted, stored, agreements, pinned, isConfiguredKey);
    var offered =
        wanted.identities().stream().collect(Collectors.toMap(SharedIdentity::id, each -> each));
    var used = new HashSet<String>();
    for (var old : stored.sequencedValues().reversed()) {
      var identity = old.identity();
      var id = identity.id();
      boolean withdrawn = old.isShared() && !plan.accepted.containsKey(id) && !pinned.contains(id);
      if (withdrawn
          && old.state() == SharingState.RECEIVED
          && !used.contains(id)
          && !offered.containsKey(id)) {
        plan.removed.add(identity);
        continue;
      }
      used.addAll(plan.accepted.getOrDefault(id, identity).uses());
      if ((withdrawn || isRevokedKeyOfAdministrator(old, offered))
          && !identity.disabled()
          && Kind.of(identity) != Kind.POLICY) {
        plan.disabled.add(identity);
        var agreement = agreements.getOrDefault(id, IdentityAgreement.UNKNOWN);
        plan.agreed.put(id, agreement.withDisabledBy(DisabledBy.PEER));
      }
    }
    return plan;
  }

  /// The other site can no longer change a user who was made an administrator here. A key that came
  /// from there must still end when it does there.
  private static boolean isRevokedKeyOfAdministrator(
      StoredIdentity old, Map<String, SharedIdentity> offered) {
    var key = old.identity();
    if (!old.withheld() || old.state() != SharingState.RECEIVED || key.key() == null) {
      return false;
    }
    var next = offered.get(key.id());
    var user = offered.get(key.uses().getFirst());
    return next == null || !hasSameRights(key, next) || (user != null && user.disabled());
  }

  /// Returns the groups and policies that this site wrote, and that its own users or groups use.
  private static Set<String> findPinned(SequencedMap<String, StoredIdentity> stored) {
    var pinned = new HashSet<String>();
    for (var each : stored.sequencedValues().reversed()) {
      var identity = each.identity();
      if (each.state() == SharingState.RECEIVED) {
        pinned.remove(identity.id());
      }
      if (identity.key() == null && (!each.isShared() || pinned.contains(identity.id()))) {
        pinned.addAll(identity.uses());
      }
    }
    return pinned;
  }

  long countChanges() {
    long kib = written.stream().mapToLong(each -> 1 + JsonCodec.encode(each).length / 1024).sum();
    return Math.max(kib + disabled.size(), agreed.size()) + removed.size();
  }

  private void accept(
      IdentitySet wanted,
      Map<String, StoredIdentity> stored,
      Map<String, IdentityAgreement> agreements,
      Set<String> pinned,
      Predicate<String> isConfiguredKey) {
    // What others may use, with the length of its policies.
    var usable = new HashMap<>(Map.of(ADMIN, 0L));
    BuiltInPolicies.DOCUMENTS.keySet().forEach(name -> usable.put("policy/" + name, 0L));
    var usedByOwn =
        stored.values().stream()
            .filter(each -> !each.isShared() && each.identity().key() == null)
            .flatMap(each -> each.identity().uses().stream())
            .collect(Collectors.toSet());
    long charsOfKeys = 0;
    for (var next : wanted.identities().stream().sorted(Comparator.comparing(Kind::of)).toList()) {
      var id = next.id();
      var old = stored.get(id);
      var agreement = agreements.getOrDefault(id, IdentityAgreement.UNKNOWN);
      boolean known = agreements.containsKey(id);
      boolean isNew = known ? agreement.isReplacedBy(next) : old == null;
      boolean same = old != null && hasSameRights(old.identity(), next);
      long chars =
          requireNonNullElse(next.document(), "").length()
              + next.uses().stream().mapToLong(used -> usable.getOrDefault(used, 0L)).sum();
      if ((old != null && !old.isShared() && !(same && Kind.of(next) == Kind.POLICY))
          || (Kind.of(next) == Kind.KEY && isConfiguredKey.test(nameOf(id)))) {
        notes.add(id + " was not copied: this site has its own of that name");
      } else if (old == null && !isNew) {
        if (!next.disabled() && Kind.of(next).compareTo(Kind.USER) >= 0) {
          notes.add(id + " was removed here, and stays so. Remove it on the primary too");
        }
      } else if ((!same && pinned.contains(id))
          || (isNew && old != null && old.isShared() && usedByOwn.contains(id))) {
        notes.add(id + " was not changed: detach this site's own users and groups from it");
      } else if (old != null && !isNew && isChangedOnBothSites(old, next, agreement)) {
        notes.add(id + " was changed on both sites, and is unusable here until they are equal");
      } else if (!usable.keySet().containsAll(next.uses())) {
        notes.add(id + " was not copied: its user, group or policy is missing");
      } else if (chars > MAX_POLICY_CHARS || charsOfKeys + chars > MAX_POLICY_CHARS_OF_ALL_KEYS) {
        notes.add(id + " was not copied: its policies are too large");
      } else {
        charsOfKeys += Kind.of(next) == Kind.KEY ? chars : 0;
        usable.put(id, chars);
        if (old != null && !old.isShared()) {
          accepted.put(id, next);
        } else if (old != null && !isNew) {
          update(old.identity(), next, agreement);
        } else {
          add(next, old != null);
        }
      }
    }
  }

  /// Without an agreement, only an identity that this site wrote may have changed here.
  private static boolean isChangedOnBothSites(
      StoredIdentity old, SharedIdentity next, IdentityAgreement agreement) {
    if (!haveOtherRights(old.identity(), next)) {
      return false;
    }
    return agreement.rights().isEmpty()
        ? old.state() == SharingState.SENT
        : agreement.isAheadOf(next)
            || !(agreement.matches(old.identity()) || agreement.matches(next));
  }

  private static boolean haveOtherRights(SharedIdentity one, SharedIdentity other) {
    return !IdentityAgreement.digestOf(one).equals(IdentityAgreement.digestOf(other));
  }

  private void add(SharedIdentity next, boolean replaces) {
    if (replaces && Kind.of(next) == Kind.USER) {
      replaced.add(next);
    }
    accepted.put(next.id(), next);
    written.add(next);
    agreed.put(next.id(), agreementOn(next, next.disabled()));
  }

  private void update(SharedIdentity old, SharedIdentity next, IdentityAgreement agreement) {
    boolean changedHere = agreement.matches(next) && haveOtherRights(old, next);
    boolean disabledHere =
        old.disabled()
            && switch (agreement.disabledBy()) {
              case HERE -> true;
              case SENT -> !next.disabled();
              case PEER -> false;
            };
    if (changedHere || (disabledHere && !next.disabled())) {
      var change = changedHere ? " was changed" : " was disabled";
      notes.add(next.id() + change + " here, and stays so. Do the same on the primary, or undo it");
    }
    var merged = (changedHere ? old : next).withDisabled(next.disabled() || disabledHere);
    accepted.put(next.id(), merged);
    if (!hasSameRights(old, merged)) {
      written.add(merged);
    }
    var renewed = agreementOn(next, next.disabled() && !disabledHere);
    if (!renewed.equals(agreement)) {
      agreed.put(next.id(), renewed);
    }
  }

  private static IdentityAgreement agreementOn(SharedIdentity next, boolean disabledByPeer) {
    return new IdentityAgreement(
        next.incarnation(),
        List.of(IdentityAgreement.digestOf(next)),
        disabledByPeer ? DisabledBy.PEER : DisabledBy.HERE);
  }

  private static boolean hasSameRights(SharedIdentity one, SharedIdentity other) {
    return one.disabled() == other.disabled()
        && one.uses().equals(other.uses())
        && Objects.equals(one.document(), other.document())
        && (one.key() == null ? other.key() == null : one.key().isSameAs(other.key()));
  }

  /// Returns whether this is an unrestricted key of the built-in user, such as the initial one.
  static boolean isRootKey(SharedIdentity identity) {
    return identity.key() != null
        && identity.uses().contains(ADMIN)
        && identity.document() == null
        && identity.key().grants().get(Principal.ALL_BUCKETS) == GrantLevel.OWNER;
  }

  /// Throws INVALID_REQUEST unless a site could have exported the set.
  static IdentitySet requireValid(IdentitySet set) {
    var ids = new HashSet<String>();
    for (var identity : set.identities()) {
      if (!isValid(identity) || !ids.add(identity.id()) || ids.size() > MAX_IDENTITIES) {
        throw AccessValidator.invalid("identity", "number " + ids.size() + " is not valid");
      }
    }
    var external = set.externalUsers();
    if (external.size() > MAX_IDENTITIES
        || !external.stream()
            .allMatch(user -> isExternal(user.spelling()) && hasValidQuota(user))) {
      throw AccessValidator.invalid("quotas", "are too many or not valid");
    }
    if (set.revocations().size() > MAX_REVOCATIONS) {
      throw AccessValidator.invalid("revocations", "are too many");
    }
    return set;
  }

  static boolean isExternal(@Nullable String name) {
    return name != null && name.matches(Principal.EXTERNAL_NAME_SYNTAX);
  }

  private static boolean hasValidQuota(SharedUser user) {
    return requireNonNullElse(user.maxBytes(), 1L) > 0
        && requireNonNullElse(user.maxBuckets(), 1L) > 0;
  }

  private static boolean isValid(SharedIdentity identity) {
    try {
      if (identity.document() != null) {
        AccessValidator.requirePolicy("document", identity.document());
      }
      return identity.id().contains("/")
          && requireNonNullElse(identity.incarnation(), "").matches("[\\w-]{0,64}")
          && fitsItsKind(identity);
    } catch (RuntimeException _) {
      // A member may be missing, and the parser's message would repeat the peer's text.
      return false;
    }
  }

  private static boolean fitsItsKind(SharedIdentity identity) {
    var name = nameOf(identity.id());
    return switch (Kind.of(identity)) {
      case POLICY ->
          AccessSyntax.isGroupOrPolicyName(name)
              && !BuiltInPolicies.DOCUMENTS.containsKey(name)
              && identity.document() != null;
      case GROUP -> AccessSyntax.isGroupOrPolicyName(name);
      case USER -> {
        var user = requireNonNull(identity.user());
        yield AccessSyntax.isUserName(name)
            && !name.equals(UserRepository.ANONYMOUS_USER_ID)
            && AccessSyntax.toUserName(user.spelling()).equals(name)
            && user.spelling().chars().noneMatch(Character::isISOControl)
            && hasValidQuota(user);
      }
      case KEY -> {
        var key = requireNonNull(identity.key());
        var expires = requireNonNullElse(key.expires(), LATEST_EXPIRY);
        AccessValidator.requireGrants(key.grants());
        AccessValidator.requireShortText("description", key.description());
        yield AccessSyntax.isAccessKey(name)
            && AccessSyntax.isSecretKey(key.secret())
            && Kind.USER.usedBy(identity).size() == 1
            && !isRootKey(identity)
            && expires.isAfter(Instant.EPOCH)
            && !expires.isAfter(LATEST_EXPIRY);
      }
    };
  }
}
