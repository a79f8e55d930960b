package io.kintsugi.metadata.access.ldap;

import com.unboundid.ldap.sdk.Entry;
import com.unboundid.ldap.sdk.Filter;
import com.unboundid.ldap.sdk.LDAPException;
import io.kintsugi.common.config.LdapFilterTemplate;
import io.kintsugi.contract.access.LdapContract.LdapStep;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.metadata.access.ldap.LdapClient.FoundEntry;
import io.kintsugi.metadata.access.ldap.LdapSession.TooManyEntriesException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads people from the directory. A sign-in, the periodic check and the test of the settings all
/// judge a person with [#describe], so they cannot disagree. All methods block.
final class LdapReader {
  /// A person with what an administrator needs to understand the result.
  ///
  /// @param reason why the person is not active, or empty
  record Description(LdapPerson person, List<String> groupDns, String reason) {}

  private static final List<String> NO_ATTRIBUTES = List.of("1.1");

  private final LdapSettings settings;
  private final LdapSession session;
  private final LdapGroupResolver groups;
  private final List<String> attributes;

  LdapReader(LdapSettings settings, LdapSession session) {
    this.settings = settings;
    this.session = session;
    groups = new LdapGroupResolver(settings, session);
    attributes =
        Stream.concat(
                LdapAccountState.ATTRIBUTES.stream(),
                Stream.of(
                    session.ids().attribute(), nameAttribute(), "objectSid", "primaryGroupID"))
            .toList();
  }

  private String nameAttribute() {
    return session.isActiveDirectory() ? "sAMAccountName" : "uid";
  }

  /// Fails unless the service account can read each base.
  void requireBases(LdapStep step, List<String> bases) throws LdapStepException {
    for (var base : bases) {
      if (session.read(step, base, LdapSession.anyEntry(), NO_ATTRIBUTES) == null) {
        throw new LdapStepException(
            step, base + " does not exist, or the service account may not read it.");
      }
    }
  }

  /// Fails unless some entry matches the user filter.
  void requireSomeUser() throws LdapStepException {
    try {
      if (session
          .search(LdapStep.USER_BASE, settings.userBases(), userFilter(null), 1, NO_ATTRIBUTES)
          .isEmpty()) {
        throw new LdapStepException(
            LdapStep.USER_BASE,
            "No entry below user_base matches user_filter. Check both, and the rights of the service account.");
      }
    } catch (TooManyEntriesException _) {
      // There are several.
    }
  }

  /// Returns null if no entry matches.
  @Nullable Entry findByName(String name) throws LdapStepException, TooManyEntriesException {
    var found =
        session.search(LdapStep.USER, settings.userBases(), userFilter(name), 1, attributes);
    return found.isEmpty() ? null : found.getFirst();
  }

  /// Leaves out the DNs that name no entry.
  List<FoundEntry> findByDns(List<String> dns) throws LdapStepException {
    var found = new ArrayList<FoundEntry>();
    for (var dn : dns) {
      var entry = session.read(LdapStep.USER, dn, LdapSession.anyEntry(), attributes);
      if (entry != null) {
        found.add(new FoundEntry(requireId(entry), dn));
      }
    }
    return found;
  }

  String requireId(Entry entry) throws LdapStepException {
    var id = session.ids().idOf(entry);
    if (id == null) {
      throw new LdapStepException(
          LdapStep.USER,
          "The service account cannot read %s of %s, which identifies a person for good."
              .formatted(session.ids().attribute(), entry.getDN()));
    }
    return id;
  }

  /// Searches by id alone first, so that a disabled account is recognized even if the user filter
  /// leaves it out.
  Description describe(String id, Instant now) throws LdapStepException {
    session.restartTimeLimit();
    try {
      var byId = session.ids().filterFor(id);
      var found = session.search(LdapStep.ACCOUNT, settings.userBases(), byId, 1, attributes);
      if (found.isEmpty()) {
        return inactive(id, "", LdapAccountState.UNCONFIRMED, "A search for its id finds nothing.");
      }
      var entry = found.getFirst();
      var name = nameOf(entry);
      var state = LdapAccountState.of(entry, session.isActiveDirectory(), now);
      if (state == LdapAccountState.DISABLED) {
        return inactive(id, name, state, "The account is disabled or has expired.");
      }
      if (state == LdapAccountState.UNCONFIRMED) {
        var reason = "The service account cannot read userAccountControl and accountExpires.";
        return inactive(id, name, state, reason);
      }
      if (!matchesUserFilter(entry.getDN())) {
        var reason = "The entry does not match user_filter with * in place of %s.";
        return inactive(id, name, LdapAccountState.UNCONFIRMED, reason);
      }
      var memberships = groups.groupsOf(entry, name);
      if (memberships.stream().anyMatch(group -> session.ids().idOf(group) == null)) {
        var reason = "The service account cannot read the id of one of the person's groups.";
        return inactive(id, name, LdapAccountState.UNCONFIRMED, reason);
      }
      return new Description(
          new LdapPerson(id, name, state, groups.tableKeysOf(id, memberships)),
          memberships.stream().map(Entry::getDN).toList(),
          "");
    } catch (TooManyEntriesException _) {
      return inactive(
          id,
          "",
          LdapAccountState.UNCONFIRMED,
          "The person is in more than %d groups, or in more than the server lists. Narrow group_base or group_filter."
              .formatted(LdapGroupResolver.MAX_GROUPS));
    }
  }

  private static Description inactive(
      String id, String name, LdapAccountState state, String reason) {
    return new Description(new LdapPerson(id, name, state, List.of()), List.of(), reason);
  }

  private boolean matchesUserFilter(String dn) throws LdapStepException {
    return session.read(LdapStep.ACCOUNT, dn, userFilter(null), NO_ATTRIBUTES) != null;
  }

  /// Takes the name from the entry, because the typed one may be an alias or, later, another's.
  private String nameOf(Entry entry) {
    var name = entry.getAttributeValue(nameAttribute());
    if (name != null) {
      return name;
    }
    try {
      var rdn = entry.getRDN();
      return rdn == null ? entry.getDN() : rdn.getAttributeValues()[0];
    } catch (LDAPException _) {
      return entry.getDN();
    }
  }

  /// Returns the DNs in the group table that name no entry which the service account can read.
  List<String> findMissingTableKeys() throws LdapStepException {
    var missing = new ArrayList<String>();
    for (var key : groups.dnKeys()) {
      session.restartTimeLimit();
      if (groups.idOfKey(key) == null) {
        missing.add(key);
      }
    }
    return missing;
  }

  /// Fails if a DN in the group table can never apply.
  void requireUsableTable() throws LdapStepException {
    requireNoneMissing(findMissingTableKeys());
    for (var key : groups.dnKeys()) {
      if (matchesUserFilter(key) && !isGroup(key)) {
        throw new LdapStepException(
            LdapStep.GROUP_TABLE,
            "%s is a person, whose DN could pass to somebody else. Write %s instead."
                .formatted(key, groups.idOfKey(key)));
      }
    }
  }

  static void requireNoneMissing(List<String> missingKeys) throws LdapStepException {
    if (!missingKeys.isEmpty()) {
      throw new LdapStepException(
          LdapStep.GROUP_TABLE,
          "[ldap.groups] names entries that do not exist or that the service account may not read: "
              + String.join("; ", missingKeys));
    }
  }

  /// A filter such as `(cn=%s)` or `(sAMAccountName=%s)` also matches groups.
  private boolean isGroup(String dn) throws LdapStepException {
    var person = Filter.createEqualityFilter("objectClass", "person");
    return session.read(LdapStep.GROUP_TABLE, dn, person, NO_ATTRIBUTES) == null;
  }

  /// @param name null for any
  private Filter userFilter(@Nullable String name) throws LdapStepException {
    var template = new LdapFilterTemplate(settings.userFilter());
    try {
      return name == null ? template.forAnyName() : template.fill(name, "");
    } catch (LDAPException _) {
      throw new LdapStepException(LdapStep.USER, "user_filter is malformed.");
    }
  }
}
