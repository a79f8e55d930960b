package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.LdapContract.LdapLogin;
import io.kintsugi.contract.access.LoginContract.PasswordLogin;
import io.kintsugi.contract.access.LoginContract.SignedIn;
import io.vertx.core.Future;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Decides from the name alone whether a password is checked here or by the LDAP directory.
///
/// Neither is a fallback for the other. So the directory never sees what was meant as a local
/// password, and cannot sign anybody in under the name of a local user.
///
/// @param ldap null if no directory is configured
record PasswordLoginRouter(PasswordHandler local, @Nullable LdapLoginHandler ldap) {
  Future<SignedIn> signIn(PasswordLogin login) {
    var directory = ldap;
    var typed = login.typedName();
    if (directory == null || typed == null) {
      return local.signIn(login);
    }
    var forDirectory = new LdapLogin(login.client(), typed, login.password());
    if (!LdapLoginHandler.withoutPrefix(typed).equals(typed)) {
      return directory.signIn(login.sessionId(), forDirectory);
    }
    var spellings = List.of(login.user(), AccessSyntax.toUserName(LdapLoginHandler.fold(typed)));
    return local
        .signInIfLocal(login, spellings)
        .compose(signedIn ->
            signedIn
                .map(Future::succeededFuture)
                .orElseGet(() -> directory.signIn(login.sessionId(), forDirectory)));
  }
}
