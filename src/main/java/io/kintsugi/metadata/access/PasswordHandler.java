package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.access.AccessContract.OpenBrowserSession;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.ChangePassword;
import io.kintsugi.contract.access.LoginContract.GetPasswordStatus;
import io.kintsugi.contract.access.LoginContract.PasswordLogin;
import io.kintsugi.contract.access.LoginContract.PasswordStatus;
import io.kintsugi.contract.access.LoginContract.SetPassword;
import io.kintsugi.contract.access.LoginContract.SignedIn;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.metadata.access.LoginSubject.PasswordRef;
import io.kintsugi.metadata.access.PasswordRepository.StoredPassword;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.WorkerExecutor;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/// Checks, sets and removes passwords. Hashes are computed on one thread of their own, so that they
/// delay neither an event loop nor the compute pool.
final class PasswordHandler {
  private record Verified(Principal principal, StoredPassword password) {}

  private final MessageBus bus;
  private final PasswordRepository passwords;
  private final CredentialLineage lineage;
  private final UserRepository users;
  private final LoginResolver logins;
  private final BrowserSessionCodec sessions;
  private final CredentialResolver tokens;
  private final PasswordCheckQueue queue;
  private final JournaledWriter journal;
  private final WorkerExecutor hashing;

  PasswordHandler(
      Vertx vertx,
      RuntimeEnvironment env,
      PasswordRepository passwords,
      CredentialLineage lineage,
      UserRepository users,
      LoginResolver logins,
      BrowserSessionCodec sessions,
      CredentialResolver tokens) {
    this.passwords = passwords;
    this.lineage = lineage;
    this.users = users;
    this.logins = logins;
    this.sessions = sessions;
    this.tokens = tokens;
    bus = env.bus();
    queue = new PasswordCheckQueue(env);
    journal = new JournaledWriter(bus);
    hashing = vertx.createSharedWorkerExecutor("kintsugi-password", 1);
  }

  Future<SignedIn> signIn(PasswordLogin login) {
    return queue.submit(login.client(), login.user(), () -> openSession(login));
  }

  /// Returns nothing unless one of the spellings is the name of a local login.
  Future<Optional<SignedIn>> signInIfLocal(PasswordLogin login, List<String> spellings) {
    return queue.submit(
        login.client(),
        login.user(),
        () ->
            isLocal(spellings)
                .compose(local ->
                    local
                        ? openSession(login).map(Optional::of)
                        : Future.succeededFuture(Optional.empty())));
  }

  /// The configured login must work without the database.
  private Future<Boolean> isLocal(List<String> names) {
    return names.contains(Principal.ADMIN_USER) || names.stream().anyMatch(tokens::isLoginName)
        ? Future.succeededFuture(true)
        : passwords.existsForAny(names);
  }

  /// The configured login opens the session of its token, which ends when that is changed.
  private Future<SignedIn> openSession(PasswordLogin login) {
    var token = tokens.findConfiguredLogin(login.user(), login.password()).orElse(null);
    if (token == null) {
      return verify(login).map(found -> open(login, found.principal(), found.password().id()));
    }
    var session = sessions.issue(new OpenBrowserSession(login.sessionId(), token.sha256()), 0);
    return tokens.findToken(token).map(principal -> new SignedIn(principal, session));
  }

  Future<SignedIn> change(ChangePassword request) {
    var login = request.login();
    PasswordHash.requireValid("new_password", request.newPassword());
    return queue
        .submit(login.client(), login.user(), () -> verify(login))
        .compose(verified ->
            store(
                    request.newPassword(),
                    hash -> passwords.replace(login.user(), verified.password(), hash))
                .map(stored -> stored.orElseThrow(PasswordHandler::wrongPassword))
                .map(stored -> open(login, verified.principal(), stored.id())));
  }

  Future<PasswordStatus> set(SetPassword request) {
    var user = request.user();
    var password = request.password();
    if (password == null) {
      return users
          .get(user)
          .compose(_ -> journal.write(() -> announce(passwords.remove(user))))
          .map(new PasswordStatus(user, null));
    }
    AccessValidator.requireUserName("name", user);
    PasswordHash.requireValid("password", password);
    return store(password, hash -> lineage.setPassword(user, hash, request.creator()))
        .map(stored -> stored.orElseThrow(() -> UserRepository.notFound(user)))
        .map(stored -> new PasswordStatus(user, stored.changed()));
  }

  Future<PasswordStatus> status(GetPasswordStatus request) {
    var user = request.user();
    return users
        .get(user)
        .compose(_ -> passwords.find(user))
        .map(stored -> new PasswordStatus(user, stored.map(StoredPassword::changed).orElse(null)));
  }

  private <T> Future<T> store(String password, Function<String, Future<T>> write) {
    return hashing
        .executeBlocking(() -> PasswordHash.create(password), false)
        .compose(hash -> journal.write(() -> announce(write.apply(requireNonNull(hash)))));
  }

  /// Precedes the wait for the journal, so that the sessions end even if that fails.
  private <T> Future<T> announce(Future<T> change) {
    return change.onSuccess(
        _ -> bus.publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged()));
  }

  private Future<Verified> verify(PasswordLogin login) {
    return check(login)
        .compose(found ->
            lineage
                .provenance()
                .onPasswordVerified(found.principal(), found.password(), login.password())
                .map(found));
  }

  /// Does the same work whether or not the user exists and has a password.
  private Future<Verified> check(PasswordLogin login) {
    var user = AccessSyntax.isUserName(login.user()) ? login.user() : "";
    return passwords
        .find(user)
        .compose(stored -> {
          var hash = stored.map(StoredPassword::hash).orElse(PasswordHash.UNMATCHABLE);
          return hashing
              .executeBlocking(() -> PasswordHash.matches(login.password(), hash), false)
              .compose(matches -> {
                if (stored.isEmpty()) {
                  return logins.refuse(wrongPassword(), user, true);
                }
                var refusal = wrongPassword().withDetails(Map.of(LoginContract.KNOWN_USER, user));
                return (Boolean.TRUE.equals(matches)
                        ? logins.findUser(user)
                        : Future.succeededFuture(Optional.<Principal>empty()))
                    .compose(found ->
                        found.isPresent()
                            ? Future.succeededFuture(new Verified(found.get(), stored.get()))
                            : logins.<Verified>refuse(refusal, user, false));
              });
        });
  }

  private SignedIn open(PasswordLogin login, Principal principal, String passwordId) {
    var subject = new LoginSubject(new PasswordRef(login.user(), passwordId), null);
    return new SignedIn(principal, sessions.issue(login.sessionId(), subject));
  }

  static KintsugiException wrongPassword() {
    return KintsugiException.of(FailureCode.AUTH_ERROR, "The user name or password is wrong.");
  }
}
