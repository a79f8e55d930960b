package io.kintsugi.metadata.access.ldap;

import io.kintsugi.contract.access.LdapContract.LdapStep;
import io.kintsugi.contract.access.LdapContract.LdapStepResult;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.metadata.access.ldap.LdapClient.ProbeResult;
import io.kintsugi.metadata.access.ldap.LdapSession.TooManyEntriesException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Takes the steps of a sign-in one by one, and records each for an administrator. Blocks.
final class LdapSettingsProbe {
  private static final int SHOWN_GROUPS = 50;

  private final LdapSettings settings;
  private final LdapConnector connector;
  private final List<LdapStepResult> steps = new ArrayList<>();

  LdapSettingsProbe(LdapSettings settings, LdapConnector connector) {
    this.settings = settings;
    this.connector = connector;
  }

  ProbeResult run(
      @Nullable String name, @Nullable String password, Instant now, LongSupplier nanos) {
    try (var session = open(nanos)) {
      var reader = new LdapReader(settings, session);
      reader.requireBases(LdapStep.USER_BASE, settings.userBases());
      reader.requireSomeUser();
      pass(LdapStep.USER_BASE, "Found people below " + String.join("; ", settings.userBases()));
      reader.requireBases(LdapStep.GROUP_BASE, settings.groupBases());
      pass(LdapStep.GROUP_BASE, "Can read " + String.join("; ", settings.groupBases()));
      var person = name == null ? null : probePerson(reader, name, password, now);
      reader.requireUsableTable();
      return new ProbeResult(steps, person);
    } catch (LdapStepException e) {
      steps.add(new LdapStepResult(e.step(), false, e.detail()));
      return new ProbeResult(steps, null);
    }
  }

  /// Opening takes three steps, of which those before a failed one have passed.
  private LdapSession open(LongSupplier nanos) throws LdapStepException {
    try {
      var session = LdapSession.open(connector, nanos);
      passOpeningBefore(LdapStep.USER_BASE);
      return session;
    } catch (LdapStepException e) {
      passOpeningBefore(e.step());
      throw e;
    }
  }

  private void passOpeningBefore(LdapStep next) {
    var account = settings.serviceAccount();
    pass(LdapStep.CONNECT, "Reached " + settings.url());
    pass(
        LdapStep.TLS,
        settings.transport() == LdapSettings.Transport.PLAIN
            ? "Switched off: passwords cross the network in plain text"
            : "The certificate is trusted and valid for " + settings.host());
    pass(
        LdapStep.SERVICE_ACCOUNT,
        account == null ? "None; searching anonymously" : "Signed in as " + account.dn());
    steps.removeIf(result -> result.step().compareTo(next) >= 0);
  }

  private LdapPerson probePerson(
      LdapReader reader, String name, @Nullable String password, Instant now)
      throws LdapStepException {
    String id;
    String dn;
    try {
      var entry = reader.findByName(name);
      if (entry == null) {
        throw new LdapStepException(LdapStep.USER, "No entry matches user_filter for this name.");
      }
      id = reader.requireId(entry);
      dn = entry.getDN();
    } catch (TooManyEntriesException _) {
      throw new LdapStepException(
          LdapStep.USER, "Several entries match user_filter for this name, so none may sign in.");
    }
    pass(LdapStep.USER, dn + " is " + id);
    if (password != null) {
      if (!connector.accepts(dn, password)) {
        throw new LdapStepException(
            LdapStep.PASSWORD,
            "The directory refuses it. It is wrong or has expired, or the account is locked or disabled.");
      }
      pass(LdapStep.PASSWORD, "The directory accepts it");
    }
    var found = reader.describe(id, now);
    if (found.person().state() != LdapAccountState.ACTIVE) {
      throw new LdapStepException(LdapStep.ACCOUNT, found.reason());
    }
    pass(LdapStep.ACCOUNT, "Enabled");
    var groups = found.groupDns();
    var shown = String.join("; ", groups.stream().limit(SHOWN_GROUPS).toList());
    var more =
        groups.size() > SHOWN_GROUPS ? " and " + (groups.size() - SHOWN_GROUPS) + " more" : "";
    pass(LdapStep.GROUPS, groups.isEmpty() ? "None below group_base" : shown + more);
    return found.person();
  }

  private void pass(LdapStep step, String detail) {
    steps.add(new LdapStepResult(step, true, UntrustedText.printable(detail)));
  }
}
