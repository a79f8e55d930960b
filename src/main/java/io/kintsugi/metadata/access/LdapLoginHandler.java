package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.LdapContract.LdapLogin;
import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.SignedIn;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.LogThrottle;
import io.kintsugi.metadata.access.ExternalAdmission.Admitted;
import io.kintsugi.metadata.access.ldap.LdapAccountState;
import io.kintsugi.metadata.access.ldap.LdapClient;
import io.kintsugi.metadata.access.ldap.LdapClient.FoundEntry;
import io.kintsugi.metadata.access.ldap.LdapPerson;
import io.vertx.core.Future;
import java.text.Normalizer;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Checks a name and a password against the LDAP directory. Confined to one event loop.
///
/// The checks have a queue of their own, so a directory that hangs delays no local user. Attempts
/// are counted by name and again by entry, because the directory accepts many spellings of a name.
final class LdapLoginHandler {
  private static final Logger LOG = LoggerFactory.getLogger(LdapLoginHandler.class);
  private static final int MAX_NAME_CHARS = 256;
  private static final int MAX_PASSWORD_CHARS = 2_048;

  /// After a failure, waiting sign-ins are refused at once, instead of timing out one by one.
  private static final Duration OUTAGE_PAUSE = Duration.ofSeconds(3);

  private final RuntimeEnvironment env;
  private final @Nullable LdapClient client;
  private final LdapUserRepository people;
  private final TemporaryKeyRevocations revocations;
  private final ExternalAdmission admission;
  private final PasswordCheckQueue queue;
  private final LogThrottle outageLog;
  private long pausedUntilNanos;

  /// The client is null if no directory is configured.
  LdapLoginHandler(
      RuntimeEnvironment env,
      @Nullable LdapClient client,
      LdapUserRepository people,
      TemporaryKeyRevocations revocations,
      ExternalAdmission admission) {
    this.env = env;
    this.client = client;
    this.people = people;
    this.revocations = revocations;
    this.admission = admission;
    queue = new PasswordCheckQueue(env);
    outageLog = new LogThrottle(LOG, env::nanos);
    pausedUntilNanos = env.nanos();
  }

  /// Folds the spellings that directories commonly take for one name.
  static String fold(String name) {
    return Normalizer.normalize(name, Normalizer.Form.NFKC)
        .replaceAll("[\\p{Cf}\\p{Cc}]", "")
        .replaceAll("\\p{Z}+", " ")
        .strip()
        .toLowerCase(Locale.ROOT);
  }

  /// Returns the name without the prefix that tells a person from a local user of the same name.
  static String withoutPrefix(String name) {
    var prefix = Principal.LDAP_NAME_PREFIX;
    return name.regionMatches(true, 0, prefix, 0, prefix.length())
        ? name.substring(prefix.length())
        : name;
  }

  static boolean isPossibleName(String name) {
    return !name.isEmpty()
        && name.length() <= MAX_NAME_CHARS
        && name.chars().noneMatch(Character::isISOControl);
  }

  static LdapClient require(@Nullable LdapClient client) {
    if (client == null) {
      throw KintsugiException.notFound(
          "No LDAP directory is configured. Add [ldap] to the node's configuration.",
          FailureReason.PROVIDER);
    }
    return client;
  }

  Future<SignedIn> signIn(String sessionId, LdapLogin login) {
    return admit(login).map(admitted -> admission.openSession(sessionId, admitted));
  }

  Future<ExternalIdentity> verify(LdapLogin login) {
    return admit(login).map(Admitted::identity);
  }

  private Future<Admitted> admit(LdapLogin login) {
    var directory = require(client);
    var name = withoutPrefix(login.name().strip());
    var password = login.password();
    if (!isPossibleName(name) || password.isEmpty() || password.length() > MAX_PASSWORD_CHARS) {
      return Future.failedFuture(PasswordHandler.wrongPassword());
    }
    // The stamp precedes what the directory says, so that a revocation in between ends the session.
    return queue.submit(
        login.client(),
        fold(name),
        () ->
            revocations
                .latestStamp()
                .compose(stamp ->
                    authenticate(directory, login, name)
                        .compose(person -> admit(directory, person, stamp))));
  }

  private Future<LdapPerson> authenticate(LdapClient directory, LdapLogin login, String name) {
    if (env.nanos() - pausedUntilNanos < 0) {
      return Future.failedFuture(unavailable());
    }
    return directory
        .find(name)
        .map(found -> found.orElseThrow(PasswordHandler::wrongPassword))
        .compose(entry -> checkPassword(directory, entry, login))
        .recover(this::hideOutage);
  }

  private Future<LdapPerson> checkPassword(
      LdapClient directory, FoundEntry entry, LdapLogin login) {
    var refusal =
        PasswordHandler.wrongPassword().withDetails(Map.of(LoginContract.KNOWN_USER, entry.id()));
    return queue
        .countAttempt(login.client(), entry.id())
        .compose(_ -> directory.accepts(entry, login.password()))
        .compose(accepted ->
            accepted ? directory.describe(List.of(entry.id())) : Future.failedFuture(refusal))
        .compose(found ->
            found.getFirst().state() == LdapAccountState.ACTIVE
                ? Future.succeededFuture(found.getFirst())
                : Future.failedFuture(refusal));
  }

  /// The caller is not authenticated, so only the log names the cause.
  private <T> Future<T> hideOutage(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!failure.is(FailureReason.PROVIDER)) {
      return Future.failedFuture(cause);
    }
    pausedUntilNanos = env.nanos() + OUTAGE_PAUSE.toNanos();
    if (outageLog.tryAcquire()) {
      LOG.warn("LDAP sign-in could not be checked cause=\"{}\"", failure.text());
    }
    return Future.failedFuture(unavailable());
  }

  private static KintsugiException unavailable() {
    return KintsugiException.unavailable(
        "The password cannot be checked, because the LDAP directory is unavailable. Try again later, or tell an administrator.",
        FailureReason.PROVIDER);
  }

  private Future<Admitted> admit(LdapClient directory, LdapPerson person, long stamp) {
    var identity =
        new ExternalIdentity(
            ExternalIdentity.LDAP_ISSUER,
            LdapFollower.escapedNameOf(person),
            person.id(),
            directory.settings().localGroupsOf(person.tableKeys()),
            stamp);
    if (identity.groups().isEmpty()) {
      return Future.failedFuture(
          noRights(
              identity,
              "none of their directory groups is mapped to a group. An administrator must map one in [ldap.groups] (KINTSUGI_LDAP_GROUPS)."));
    }
    var reason = "their directory groups lead to no enabled group with a policy or permission.";
    return people
        .recordSignIn(person)
        .compose(_ -> admission.admit(identity, () -> noRights(identity, reason)));
  }

  private static KintsugiException noRights(ExternalIdentity identity, String reason) {
    return KintsugiException.forbidden(identity.credentialId() + " has no rights: " + reason);
  }
}
