package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.DeclareUsers;
import io.kintsugi.contract.access.IdentityContract.DeclaredKey;
import io.kintsugi.contract.access.IdentityContract.DeclaredUser;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes the users and keys of a node's configuration exist as it declares them.
///
/// Other keys, groups and policies stay, as do disabled states and revocations. `declared_user`
/// remembers the declared policies, so that only these are detached when they leave the
/// declaration.
record DeclaredUserWriter(FeatureDatabase db, CredentialIssuer issuer, CredentialLineage lineage) {
  private static final Logger LOG = LoggerFactory.getLogger(DeclaredUserWriter.class);
  private static final String DESCRIPTION = "Declared in the configuration";

  /// Returns what has changed, which is nothing if the same has been declared before.
  Future<List<String>> apply(DeclareUsers request) {
    var changes = new ArrayList<String>();
    return IdentityTransaction.run(
            db,
            tx ->
                SequentialFutures.forEach(
                        request.users(),
                        user ->
                            applyUser(tx, user, changes)
                                .compose(_ ->
                                    SequentialFutures.forEach(
                                        user.keys(),
                                        key -> applyKey(tx, user.name(), key, changes))))
                    .<List<String>>map(changes))
        .onSuccess(_ -> changes.forEach(change -> LOG.info("Declared set-up applied {}", change)));
  }

  private static Future<?> applyUser(
      IdentityTransaction tx, DeclaredUser user, List<String> changes) {
    var name = user.name();
    AccessValidator.requireUserName("name", name);
    if (name.equals(Principal.ADMIN_USER) && user.policies().isEmpty()) {
      return Future.succeededFuture();
    }
    return tx.query(
            """
            SELECT EXISTS (SELECT FROM app_user WHERE name = $1) AS found,
                   EXISTS (SELECT FROM used_user_name WHERE name = $1) AS used,
                   (SELECT policies FROM declared_user WHERE name = $1) AS declared,
                   coalesce((SELECT policies FROM identity_user WHERE name = $1), '{}') AS attached
            """,
            name)
        .compose(rows -> {
          var row = rows.iterator().next();
          boolean found = row.getBoolean("found");
          boolean declaredBefore = row.getValue("declared") != null;
          if (name.equals(UserRepository.ANONYMOUS_USER_ID)
              || (!found && row.getBoolean("used") && !declaredBefore)) {
            throw KintsugiException.conflict(
                "The name of user %s is reserved or has belonged to a removed user. Choose another."
                    .formatted(name));
          }
          var previous =
              declaredBefore ? IdentityRepository.names(row, "declared") : List.<String>of();
          if (found
              && declaredBefore
              && previous.equals(user.policies())
              && IdentityRepository.names(row, "attached").containsAll(previous)) {
            return Future.succeededFuture();
          }
          changes.add("user=" + name + " policies=" + user.policies());
          var dropped = previous.stream().filter(each -> !user.policies().contains(each)).toList();
          var change =
              new ChangeUser(
                  name, null, new NameChanges(user.policies(), dropped), NameChanges.NONE);
          return (found ? Future.succeededFuture() : tx.insertUser(name, name))
              .compose(_ -> IdentityRepository.changeUser(tx, change))
              .compose(_ ->
                  tx.query(
                      "INSERT INTO declared_user VALUES ($1, $2)"
                          + " ON CONFLICT (name) DO UPDATE SET policies = $2",
                      name,
                      IdentityTransaction.toArray(user.policies())));
        });
  }

  private Future<?> applyKey(
      IdentityTransaction tx, String user, DeclaredKey key, List<String> changes) {
    return CredentialRepository.findForUpdate(tx, key.accessKey())
        .compose(found -> {
          var stored = found.orElse(null);
          var current = stored == null ? null : stored.credential();
          if (current != null
              && (current.kind() != CredentialKind.S3_KEY
                  || !(current.user().equals(user) || current.description().equals(DESCRIPTION)))) {
            throw KintsugiException.conflict(
                "The access key %s of user %s belongs to user %s. Choose another, or remove that key."
                    .formatted(key.accessKey(), user, current.user()));
          }
          if (stored != null
              && stored.credential().user().equals(user)
              && stored.credential().grants().equals(key.grants())
              && issuer.hasSecret(stored, key.secretKey())) {
            return Future.succeededFuture();
          }

          // The policy of an existing key stays, and its secret is bound to that.
          var request =
              new CreateCredential(
                  CredentialKind.S3_KEY,
                  user,
                  DESCRIPTION,
                  null,
                  key.grants(),
                  null,
                  current == null ? null : current.policy(),
                  new ChosenKey(key.accessKey(), key.secretKey()));
          var declared = issuer.protect(issuer.generate(request, List.of()));
          boolean inUse = stored != null && issuer.hasSecret(stored, key.secretKey());
          return wasRevoked(tx, declared, key.secretKey(), stored != null)
              .compose(revoked -> {
                if (revoked && !inUse) {
                  LOG.warn(
                      "Declared key stays revoked; remove it from the configuration or give it another secret accessKey={}",
                      key.accessKey());
                  return Future.succeededFuture();
                }
                changes.add("accessKey=" + key.accessKey() + " user=" + user);
                if (stored == null) {
                  issuer.requireNotConfigured(key.accessKey());
                  return CredentialRepository.insert(tx, declared).mapEmpty();
                }
                var old = stored.credential();
                boolean sameUser = old.user().equals(user);
                var next =
                    new StoredCredential(
                        old.withOwner(user, key.grants()), declared.protectedSecret());
                Future<?> ended =
                    inUse && sameUser
                        ? Future.succeededFuture()
                        : lineage.endSecret(tx, old, sameUser);
                return ended.compose(_ -> CredentialRepository.update(tx, next)).mapEmpty();
              });
        });
  }

  /// If the revoked secret is not known, it may be this one, unless the key was created again.
  private Future<Boolean> wasRevoked(
      IdentityTransaction tx, StoredCredential key, String secret, boolean exists) {
    return tx.query("SELECT secret FROM revoked_credential WHERE id = $1", key.credential().id())
        .map(rows ->
            rows.stream()
                .anyMatch(row ->
                    row.getString(0) == null
                        ? !exists
                        : issuer.hasSecret(
                            new StoredCredential(key.credential(), row.getString(0)), secret)));
  }
}
