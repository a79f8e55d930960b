package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.IdentityContract.PutKeyUser;
import io.kintsugi.contract.access.IdentityContract.ReplaceKey;
import io.kintsugi.contract.access.IdentityContract.UserIdentity;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;

/// Replaces the secrets of S3 keys, and creates users who are named after a key, as MinIO's are.
final class KeyWriter {
  private final FeatureDatabase db;
  private final CredentialIssuer issuer;
  private final PasswordRepository passwords;

  KeyWriter(FeatureDatabase db, CredentialIssuer issuer, PasswordRepository passwords) {
    this.db = db;
    this.issuer = issuer;
    this.passwords = passwords;
  }

  Future<Credential> replace(ReplaceKey request) {
    var id = requireNonNull(request.key().accessKey());
    return IdentityTransaction.run(
        db,
        tx ->
            CredentialRepository.findForUpdate(tx, id)
                .compose(found -> {
                  var stored =
                      found
                          .filter(each -> each.credential().kind() == CredentialKind.S3_KEY)
                          .orElseThrow(() -> CredentialRepository.notFound(CredentialKind.S3_KEY));
                  var old = stored.credential();
                  var key =
                      request.key().secretKey() == null
                          ? new ChosenKey(id, issuer.decryptS3Secret(stored))
                          : request.key();
                  var next =
                      issue(
                          new CreateCredential(
                              old.kind(),
                              old.user(),
                              request.description(),
                              null,
                              old.grants(),
                              request.expires(),
                              request.policy(),
                              key));
                  return CredentialRepository.update(tx, next)
                      .map(next.credential().withDisabled(old.disabled()));
                }));
  }

  private StoredCredential issue(CreateCredential request) {
    return issuer.protect(issuer.generate(request, List.of()));
  }

  Future<UserIdentity> putUser(PutKeyUser request) {
    var id = requireNonNull(request.key().accessKey());
    var name = AccessSyntax.toUserName(id);
    var key =
        issue(
            new CreateCredential(
                CredentialKind.S3_KEY,
                name,
                "Created with mc admin",
                null,
                Map.of(),
                null,
                null,
                request.key()));
    AccessValidator.requireUserName("access_key", name);
    if (name.equals(Principal.ADMIN_USER) || name.equals(UserRepository.ANONYMOUS_USER_ID)) {
      throw AccessValidator.invalid("access_key", "is a reserved name");
    }
    var state = new ChangeUser(name, request.disabled(), NameChanges.NONE, NameChanges.NONE);
    return IdentityTransaction.run(
        db,
        tx ->
            CredentialRepository.findForUpdate(tx, id)
                .compose(found ->
                    found.isEmpty()
                        ? add(tx, key, request.reusesName())
                        : setSecret(tx, found.get(), key, request.key()))
                .compose(_ -> IdentityRepository.changeUser(tx, state)));
  }

  private Future<Void> setSecret(
      IdentityTransaction tx, StoredCredential stored, StoredCredential next, ChosenKey key) {
    var old = stored.credential();
    if (!old.namesItsUser() || old.policy() != null) {
      throw KintsugiException.conflict(
          "The access key is in use as a key of user " + old.user() + ".");
    }
    return issuer.hasSecret(stored, requireNonNull(key.secretKey()))
        ? Future.succeededFuture()
        : CredentialRepository.update(tx, new StoredCredential(old, next.protectedSecret()))
            // Whoever had the old secret may have used it to choose a password.
            .compose(_ -> passwords.followKey(tx, old.user(), old.id()).mapEmpty());
  }

  private Future<Void> add(IdentityTransaction tx, StoredCredential key, boolean reusesName) {
    var name = key.credential().user();
    return tx.query(
            "SELECT EXISTS (SELECT FROM app_user WHERE name = $1) FROM used_user_name WHERE name = $1",
            name)
        .compose(rows -> {
          if (rows.size() > 0 && rows.iterator().next().getBoolean(0)) {
            throw KintsugiException.conflict(
                "User " + name + " exists, with other keys than this one. Choose another name.");
          }
          if (rows.size() > 0 && !reusesName) {
            throw UserRepository.nameOfRemovedUser(name);
          }
          return tx.insertUser(name);
        })
        .compose(_ -> CredentialRepository.insert(tx, key))
        .compose(_ -> passwords.followKey(tx, name, key.credential().id()))
        .mapEmpty();
  }
}
