package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.RemoveCredential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.IdentityContract.PutKeyUser;
import io.kintsugi.contract.access.IdentityContract.ReplaceKey;
import io.kintsugi.contract.access.IdentityContract.SetKeyDisabled;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.UserIdentity;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Stores, changes and revokes credentials, and creates users who are named after a key, as MinIO's
/// are.
final class KeyWriter {
  private final FeatureDatabase db;
  private final CredentialIssuer issuer;
  private final PasswordRepository passwords;
  private final CredentialLineage lineage;

  /// Keeps concurrent calls from holding every database connection while they wait for the lock.
  private final KeyedSerialExecutor writes = new KeyedSerialExecutor();

  KeyWriter(
      FeatureDatabase db,
      CredentialIssuer issuer,
      PasswordRepository passwords,
      CredentialLineage lineage) {
    this.db = db;
    this.issuer = issuer;
    this.passwords = passwords;
    this.lineage = lineage;
  }

  /// Returns false if the user does not exist or the id is taken.
  Future<Boolean> insert(StoredCredential stored, CreateCredential request) {
    var id = stored.credential().id();
    issuer.requireNotConfigured(id);
    return runInTurn(tx ->
        requireRoom(tx, request)
            .compose(_ -> CredentialRepository.tryInsert(tx, stored))
            .compose(inserted ->
                inserted
                    ? lineage.record(tx, List.of(id), request.creator()).map(true)
                    : Future.succeededFuture(false)));
  }

  private <T> Future<T> runInTurn(Function<IdentityTransaction, Future<T>> work) {
    return writes.submit(() -> IdentityTransaction.run(db, work));
  }

  private static Future<?> requireRoom(IdentityTransaction tx, CreateCredential request) {
    var limit = request.maxOfUser();
    if (limit == null) {
      return Future.succeededFuture();
    }
    return tx.query(
            "SELECT count(*) FROM credential WHERE user_name = $1 AND kind = $2",
            request.user(),
            request.kind().label())
        .map(rows -> {
          long count = rows.iterator().next().getLong(0);
          if (count >= limit) {
            throw KintsugiException.conflict(
                "You have " + count + " keys. Revoke one before you create another.");
          }
          return count;
        });
  }

  Future<Credential> remove(RemoveCredential request) {
    return runInTurn(tx ->
        CredentialRepository.getForUpdate(tx, request.kind(), request.id())
            .map(StoredCredential::credential)
            .compose(old ->
                prepareRemoval(tx, old, request)
                    .compose(_ -> CredentialRepository.remove(tx, old.id()))
                    .map(old)));
  }

  private Future<?> prepareRemoval(
      IdentityTransaction tx, Credential old, RemoveCredential request) {
    if (old.kind() == CredentialKind.TOKEN) {
      return Future.succeededFuture();
    }
    return lineage
        .isLoginKey(tx, old)
        .compose(login -> {
          if (login && request.keepsLogin()) {
            throw KintsugiException.conflict(
                "Cannot revoke this key: your sign-in would end with it. Ask an administrator to replace its secret.");
          }
          return lineage.endSecret(tx, old, false);
        });
  }

  Future<Credential> setDisabled(SetKeyDisabled request) {
    return runInTurn(tx ->
        CredentialRepository.getForUpdate(tx, CredentialKind.S3_KEY, request.accessKey())
            .map(stored -> stored.credential().withDisabled(request.disabled()))
            .compose(key -> setDisabled(tx, key, key.disabled()).map(key)));
  }

  /// A trigger ends the key's temporary keys and sessions, and a password that was chosen with it.
  static Future<?> setDisabled(IdentityTransaction tx, Credential key, boolean disabled) {
    Future<?> ended =
        disabled ? CredentialLineage.disableOwnKeys(tx, key) : Future.succeededFuture();
    return ended.compose(_ ->
        tx.query(
            "UPDATE credential SET disabled = $2, withdrawn = NULL WHERE id = $1",
            key.id(),
            disabled));
  }

  private Future<?> replaceSecret(
      IdentityTransaction tx, Credential key, @Nullable Creator creator) {
    return lineage
        .endSecret(tx, key, true)
        .compose(_ -> lineage.record(tx, List.of(key.id()), creator));
  }

  Future<Credential> replace(ReplaceKey request) {
    var id = requireNonNull(request.key().accessKey());
    return IdentityTransaction.run(
        db,
        tx ->
            CredentialRepository.getForUpdate(tx, CredentialKind.S3_KEY, id)
                .compose(stored -> {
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
                  Future<?> ended =
                      issuer.hasSecret(stored, requireNonNull(key.secretKey()))
                          ? Future.succeededFuture()
                          : replaceSecret(tx, old, request.creator());
                  return ended
                      .compose(_ -> CredentialRepository.update(tx, next))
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
                        ? add(tx, key, request)
                        : setSecret(tx, found.get(), key, request))
                .compose(_ ->
                    new PromotionRecorder(lineage.provenance())
                        .record(
                            tx,
                            request.creator(),
                            name,
                            () -> IdentityRepository.changeUser(tx, state))));
  }

  private Future<Void> setSecret(
      IdentityTransaction tx, StoredCredential stored, StoredCredential next, PutKeyUser request) {
    var old = stored.credential();
    if (!old.namesItsUser() || old.policy() != null) {
      throw KintsugiException.conflict(
          "The access key is in use as a key of user " + old.user() + ".");
    }
    return issuer.hasSecret(stored, requireNonNull(request.key().secretKey()))
        ? Future.succeededFuture()
        : replaceSecret(tx, old, request.creator())
            .compose(_ ->
                CredentialRepository.update(tx, new StoredCredential(old, next.protectedSecret())))
            .compose(_ -> passwords.followKey(tx, old.user(), old.id()).mapEmpty());
  }

  private Future<Void> add(IdentityTransaction tx, StoredCredential key, PutKeyUser request) {
    var name = key.credential().user();
    return tx.query(
            "SELECT EXISTS (SELECT FROM app_user WHERE name = $1) FROM used_user_name WHERE name = $1",
            name)
        .compose(rows -> {
          if (rows.size() > 0 && rows.iterator().next().getBoolean(0)) {
            throw KintsugiException.conflict(
                "User " + name + " exists, with other keys than this one. Choose another name.");
          }
          if (rows.size() > 0 && !request.reusesName()) {
            throw UserRepository.nameOfRemovedUser(name);
          }
          return tx.insertUser(name, key.credential().id());
        })
        .compose(_ -> CredentialRepository.insert(tx, key))
        .compose(_ -> lineage.record(tx, List.of(key.credential().id()), request.creator()))
        .compose(_ -> passwords.followKey(tx, name, key.credential().id()))
        .mapEmpty();
  }
}
