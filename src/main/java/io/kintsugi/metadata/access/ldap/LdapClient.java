package io.kintsugi.metadata.access.ldap;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.LdapContract.LdapStep;
import io.kintsugi.contract.access.LdapContract.LdapStepResult;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.access.ldap.LdapSession.TooManyEntriesException;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.WorkerExecutor;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Asks the directory on threads of its own, so that a slow one delays nothing else.
///
/// Each call opens its own connection, so none outlives a restart of the server or a change of the
/// service account's rights. A call fails with UNAVAILABLE (`what=provider`) and a text that is for
/// administrators only.
public final class LdapClient {
  /// An entry that a name has found.
  public record FoundEntry(String id, String dn) {}

  /// What the directory says about its settings as a whole.
  ///
  /// @param missingTableKeys the DNs in the group table that name no readable entry
  /// @param problem why the settings do not work as they should, or null
  public record Survey(List<String> missingTableKeys, @Nullable String problem) {}

  /// The steps that were taken. The person is null without a name, or if a step has failed.
  public record ProbeResult(List<LdapStepResult> steps, @Nullable LdapPerson person) {}

  private interface Reading<T> {
    T run(LdapReader reader) throws LdapStepException;
  }

  private static final Logger LOG = LoggerFactory.getLogger(LdapClient.class);

  /// One each for sign-ins, the periodic check, and a test or import.
  private static final int THREADS = 3;

  private static final long REPORT_BLOCKED_AFTER_MINUTES = 15;

  private final LdapSettings settings;
  private final LdapConnector connector;
  private final InstantSource clock;
  private final LongSupplier nanos;
  private final WorkerExecutor threads;

  public LdapClient(Vertx vertx, LdapSettings settings, InstantSource clock, LongSupplier nanos) {
    this.settings = settings;
    this.clock = clock;
    this.nanos = nanos;
    connector = new LdapConnector(settings);
    threads =
        vertx.createSharedWorkerExecutor(
            "kintsugi-ldap", THREADS, REPORT_BLOCKED_AFTER_MINUTES, TimeUnit.MINUTES);
    if (settings.transport() == LdapSettings.Transport.PLAIN) {
      LOG.warn(
          "LDAP passwords are sent in plain text; remove start_tls = false url={}", settings.url());
    }
    if (settings.groups().isEmpty()) {
      LOG.warn(
          "Nobody can sign in through LDAP; map its groups in [ldap.groups] or KINTSUGI_LDAP_GROUPS");
    }
  }

  public LdapSettings settings() {
    return settings;
  }

  /// Returns nothing unless exactly one entry matches.
  public Future<Optional<FoundEntry>> find(String name) {
    return read(reader -> {
      try {
        var entry = reader.findByName(name);
        return entry == null
            ? Optional.empty()
            : Optional.of(new FoundEntry(reader.requireId(entry), entry.getDN()));
      } catch (TooManyEntriesException _) {
        LOG.info("LDAP sign-in refused, because user_filter matches several entries for its name");
        return Optional.empty();
      }
    });
  }

  /// Leaves out the DNs that name no entry.
  public Future<List<FoundEntry>> findByDns(List<String> dns) {
    return read(reader -> reader.findByDns(dns));
  }

  public Future<Boolean> accepts(FoundEntry entry, String password) {
    return offload(() -> connector.accepts(entry.dn(), password));
  }

  /// Returns the people in the order of their ids.
  public Future<List<LdapPerson>> describe(List<String> ids) {
    return read(reader -> {
      var people = new ArrayList<LdapPerson>();
      for (var id : ids) {
        people.add(reader.describe(id, clock.instant()).person());
      }
      return people;
    });
  }

  /// Fails if a base cannot be read, in which case no search below it means anything.
  public Future<Survey> survey() {
    return read(reader -> {
      reader.requireBases(LdapStep.USER_BASE, settings.userBases());
      reader.requireBases(LdapStep.GROUP_BASE, settings.groupBases());
      var missing = reader.findMissingTableKeys();
      try {
        reader.requireSomeUser();
        LdapReader.requireNoneMissing(missing);
        return new Survey(missing, null);
      } catch (LdapStepException e) {
        return new Survey(missing, e.getMessage());
      }
    });
  }

  /// Reports a failure as the last step.
  public Future<ProbeResult> probe(@Nullable String name, @Nullable String password) {
    return offload(() ->
        new LdapSettingsProbe(settings, connector).run(name, password, clock.instant(), nanos));
  }

  private <T> Future<T> read(Reading<T> reading) {
    return offload(() -> {
      try (var session = LdapSession.open(connector, nanos)) {
        return reading.run(new LdapReader(settings, session));
      }
    });
  }

  private <T> Future<T> offload(Callable<T> work) {
    return threads
        .executeBlocking(work, false)
        .<T>map(result -> requireNonNull(result))
        .recover(cause ->
            Future.failedFuture(
                cause instanceof LdapStepException failure
                    ? KintsugiException.unavailable(failure.getMessage(), FailureReason.PROVIDER)
                    : cause));
  }
}
