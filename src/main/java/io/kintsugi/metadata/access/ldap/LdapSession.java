package io.kintsugi.metadata.access.ldap;

import static java.util.Objects.requireNonNullElse;

import com.unboundid.ldap.sdk.DereferencePolicy;
import com.unboundid.ldap.sdk.Entry;
import com.unboundid.ldap.sdk.Filter;
import com.unboundid.ldap.sdk.LDAPConnection;
import com.unboundid.ldap.sdk.LDAPException;
import com.unboundid.ldap.sdk.ResultCode;
import com.unboundid.ldap.sdk.SearchRequest;
import com.unboundid.ldap.sdk.SearchResultEntry;
import com.unboundid.ldap.sdk.SearchResultListener;
import com.unboundid.ldap.sdk.SearchResultReference;
import com.unboundid.ldap.sdk.SearchScope;
import io.kintsugi.contract.access.LdapContract.LdapStep;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Searches as the service account on one connection, within limits of size and time. A search
/// either returns all its entries or fails. All methods block.
final class LdapSession implements AutoCloseable {
  /// A search has matched more entries than its caller or the server allows.
  static final class TooManyEntriesException extends Exception {
    private static final long serialVersionUID = 1;
  }

  private static final String ACTIVE_DIRECTORY_CAPABILITY = "1.2.840.113556.1.4.800";
  private static final Duration TIME_LIMIT = Duration.ofSeconds(15);

  private final LDAPConnection connection;
  private final LongSupplier nanos;
  private long startNanos;
  private Entry rootEntry = new Entry("");

  private LdapSession(LDAPConnection connection, LongSupplier nanos) {
    this.connection = connection;
    this.nanos = nanos;
    startNanos = nanos.getAsLong();
  }

  static LdapSession open(LdapConnector connector, LongSupplier nanos) throws LdapStepException {
    var session = new LdapSession(connector.connectAsService(), nanos);
    try {
      var root =
          session.read(
              LdapStep.SERVICE_ACCOUNT,
              "",
              anyEntry(),
              List.of("supportedCapabilities", "defaultNamingContext"));
      session.rootEntry = requireNonNullElse(root, session.rootEntry);
      return session;
    } catch (LdapStepException e) {
      session.close();
      throw e;
    }
  }

  static Filter anyEntry() {
    return Filter.createPresenceFilter("objectClass");
  }

  boolean isActiveDirectory() {
    return rootEntry.hasAttributeValue("supportedCapabilities", ACTIVE_DIRECTORY_CAPABILITY);
  }

  /// Returns the DN of the domain, which only Active Directory is sure to tell.
  List<String> domainBase() {
    var base = rootEntry.getAttributeValue("defaultNamingContext");
    return base == null ? List.of() : List.of(base);
  }

  LdapEntryIds ids() {
    return isActiveDirectory() ? LdapEntryIds.OBJECT_GUID : LdapEntryIds.ENTRY_UUID;
  }

  /// Gives the next piece of work the full time limit.
  void restartTimeLimit() {
    startNanos = nanos.getAsLong();
  }

  /// Returns null if the entry does not exist, is hidden or does not match.
  @Nullable Entry read(LdapStep step, String dn, Filter filter, List<String> attributes)
      throws LdapStepException {
    try {
      var found = run(step, dn, SearchScope.BASE, filter, 1, attributes);
      return found.isEmpty() ? null : found.getFirst();
    } catch (LDAPException e) {
      if (ResultCode.NO_SUCH_OBJECT.equals(e.getResultCode())) {
        return null;
      }
      throw explain(step, dn, e);
    }
  }

  /// Returns the entries below the bases, each once. References to other servers are skipped.
  List<Entry> search(
      LdapStep step, List<String> bases, Filter filter, int limit, List<String> attributes)
      throws LdapStepException, TooManyEntriesException {
    var found = new LinkedHashMap<String, Entry>();
    for (var base : bases) {
      try {
        run(step, base, SearchScope.SUB, filter, limit, attributes)
            .forEach(entry -> found.put(entry.getDN(), entry));
      } catch (LDAPException e) {
        if (ResultCode.SIZE_LIMIT_EXCEEDED.equals(e.getResultCode())) {
          throw new TooManyEntriesException();
        }
        throw explain(step, base, e);
      }
      if (found.size() > limit) {
        throw new TooManyEntriesException();
      }
    }
    return List.copyOf(found.values());
  }

  private List<Entry> run(
      LdapStep step,
      String base,
      SearchScope scope,
      Filter filter,
      int limit,
      List<String> attributes)
      throws LDAPException, LdapStepException {
    if (isLate()) {
      throw new LdapStepException(
          step, "The searches took more than " + TIME_LIMIT.toSeconds() + " seconds.");
    }
    var entries = new BoundedCollector(limit);
    connection.search(
        new SearchRequest(
            entries,
            base,
            scope,
            DereferencePolicy.NEVER,
            limit + 1,
            LdapConnector.TIMEOUT_MILLIS / 1_000,
            false,
            filter,
            attributes.toArray(String[]::new)));
    return entries.entries;
  }

  private boolean isLate() {
    return nanos.getAsLong() - startNanos > TIME_LIMIT.toNanos();
  }

  private static LdapStepException explain(LdapStep step, String base, LDAPException failure) {
    var reason =
        switch (failure.getResultCode().intValue()) {
          case ResultCode.NO_SUCH_OBJECT_INT_VALUE ->
              "it does not exist, or the service account may not read it";
          case ResultCode.REFERRAL_INT_VALUE ->
              "the server refers to another one, and referrals are not followed";
          default -> LdapConnector.describe(failure);
        };
    return new LdapStepException(step, "Cannot search \"%s\": %s.".formatted(base, reason));
  }

  @Override
  public void close() {
    connection.close();
  }

  /// Holds the limits even if the server ignores them.
  private final class BoundedCollector implements SearchResultListener {
    private static final long serialVersionUID = 1;

    private final List<Entry> entries = new ArrayList<>();
    private final int limit;

    BoundedCollector(int limit) {
      this.limit = limit;
    }

    @Override
    public void searchEntryReturned(SearchResultEntry entry) {
      if (entries.size() <= limit) {
        entries.add(entry);
      }
      closeIfLate();
    }

    @Override
    public void searchReferenceReturned(SearchResultReference reference) {
      closeIfLate();
    }

    private void closeIfLate() {
      if (isLate()) {
        connection.close();
      }
    }
  }
}
