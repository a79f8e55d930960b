package io.kintsugi.metadata.access.ldap;

import static java.util.Objects.requireNonNull;

import com.unboundid.ldap.sdk.DN;
import com.unboundid.ldap.sdk.Entry;
import com.unboundid.ldap.sdk.Filter;
import com.unboundid.ldap.sdk.LDAPException;
import io.kintsugi.common.config.LdapFilterTemplate;
import io.kintsugi.contract.access.LdapContract.LdapStep;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.access.ldap.LdapSession.TooManyEntriesException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Finds the groups of a person, and the keys of the group table that name them.
///
/// Nested groups are searched level by level, and each group is visited once, so a cycle ends. A
/// partial list is never returned, because a missing group could have held a Deny.
final class LdapGroupResolver {
  static final int MAX_GROUPS = 1_000;
  private static final int MEMBERS_PER_SEARCH = 50;

  private final LdapSettings settings;
  private final LdapSession session;
  private final LdapFilterTemplate filter;
  private final List<String> idOnly;
  private final Map<String, String> keysByNormalizedDn = new HashMap<>();
  private final Map<String, Optional<String>> idsByKey = new HashMap<>();

  LdapGroupResolver(LdapSettings settings, LdapSession session) {
    this.settings = settings;
    this.session = session;
    filter = new LdapFilterTemplate(settings.groupFilter());
    idOnly = List.of(session.ids().attribute());
    dnKeys().forEach(key -> keysByNormalizedDn.put(normalize(key), key));
  }

  /// Returns the keys of the table that are DNs.
  List<String> dnKeys() {
    return settings.groups().keySet().stream()
        .filter(key -> !key.matches(Principal.LDAP_NAME_SYNTAX))
        .sorted()
        .toList();
  }

  List<Entry> groupsOf(Entry person, String name)
      throws LdapStepException, TooManyEntriesException {
    var found = new LinkedHashMap<String, Entry>();
    var level = new ArrayList<>(parentsOf(List.of(person), name));
    if (settings.nestedGroups()) {
      level.addAll(primaryGroupOf(person));
    }
    while (!level.isEmpty()) {
      var added = new ArrayList<Entry>();
      for (var group : level) {
        if (found.putIfAbsent(group.getDN(), group) == null) {
          added.add(group);
        }
      }
      if (found.size() > MAX_GROUPS) {
        throw new TooManyEntriesException();
      }
      level.clear();
      if (settings.nestedGroups() && filter.usesDn()) {
        level.addAll(parentsOf(added, name));
      }
    }
    return List.copyOf(found.values());
  }

  /// `%s` stays the person's name, so that a group cannot pass for a person of its name.
  private List<Entry> parentsOf(List<Entry> members, String name)
      throws LdapStepException, TooManyEntriesException {
    var parents = new ArrayList<Entry>();
    for (var batch : SequentialFutures.partition(members, MEMBERS_PER_SEARCH)) {
      var filters = new ArrayList<Filter>();
      for (var member : batch) {
        try {
          filters.add(filter.fill(name, member.getDN()));
        } catch (LDAPException e) {
          throw new LdapStepException(LdapStep.GROUPS, "group_filter is malformed: " + e);
        }
      }
      var any = Filter.createORFilter(filters);
      parents.addAll(
          session.search(LdapStep.GROUPS, settings.groupBases(), any, MAX_GROUPS, idOnly));
    }
    return parents;
  }

  /// In Active Directory, the primary group does not list its members. Its SID is that of the
  /// person with another last part.
  private List<Entry> primaryGroupOf(Entry person)
      throws LdapStepException, TooManyEntriesException {
    var sid = person.getAttributeValueBytes("objectSid");
    var number = person.getAttributeValueAsLong("primaryGroupID");
    if (!session.isActiveDirectory() || sid == null || sid.length < 12 || number == null) {
      return List.of();
    }
    var groupSid = ByteBuffer.wrap(sid.clone()).order(ByteOrder.LITTLE_ENDIAN);
    groupSid.putInt(sid.length - Integer.BYTES, number.intValue());
    var bySid = Filter.createEqualityFilter("objectSid", groupSid.array());
    return session.search(LdapStep.GROUPS, session.domainBase(), bySid, 1, idOnly);
  }

  /// A person is named only by id, since the next person of that name gets the same DN. Every group
  /// must have an id.
  List<String> tableKeysOf(String personId, List<Entry> groups) throws LdapStepException {
    var keys = new TreeSet<>(List.of(personId));
    for (var group : groups) {
      var id = requireNonNull(session.ids().idOf(group));
      keys.add(id);
      // Only the server knows which spellings name the same entry.
      var key = keysByNormalizedDn.get(normalize(group.getDN()));
      if (key != null && id.equals(idOfKey(key))) {
        keys.add(key);
      }
    }
    keys.retainAll(settings.groups().keySet());
    return List.copyOf(keys);
  }

  /// Returns the id of the entry that a DN of the table names, or null if there is none.
  @Nullable String idOfKey(String dn) throws LdapStepException {
    var known = idsByKey.get(dn);
    if (known == null) {
      var entry = session.read(LdapStep.GROUP_TABLE, dn, LdapSession.anyEntry(), idOnly);
      known = Optional.ofNullable(entry == null ? null : session.ids().idOf(entry));
      idsByKey.put(dn, known);
    }
    return known.orElse(null);
  }

  private static String normalize(String dn) {
    try {
      return DN.normalize(dn);
    } catch (LDAPException _) {
      return dn;
    }
  }
}
