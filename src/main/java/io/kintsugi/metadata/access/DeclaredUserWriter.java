package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.DeclaredKeyDescriptions;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.DeclareUsers;
import io.kintsugi.contract.access.IdentityContract.DeclaredKey;
import io.kintsugi.contract.access.IdentityContract.DeclaredUser;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.KeyRing;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies what has changed in a node's declared users and keys since it last declared them.
///
/// An unchanged declaration only creates what is missing. A restart therefore undoes neither what
/// an administrator has revoked, nor a newer declaration on another node. Other keys, groups and
/// policies stay.
record DeclaredUserWriter(
    FeatureDatabase db,
    KeyRing keys,
    CredentialIssuer issuer,
    CredentialLineage lineage,
    String node) {
  static final String DESCRIPTION = DeclaredKeyDescriptions.DECLARED;
  static final String FORMER_DESCRIPTION = DeclaredKeyDescriptions.FORMER;

  private static final Logger LOG = LoggerFactory.getLogger(DeclaredUserWriter.class);

  private static final String SELECT_ANY =
      "SELECT EXISTS (TABLE declared_user) OR EXISTS (TABLE node_declaration)"
          + " OR EXISTS (SELECT FROM credential WHERE description = $1)";

  /// 1.0.0-rc.3 did not record which users a declaration has created. Those from MinIO and `mc
  /// admin` have a spelling too, but also a key that says so.
  private static final String SELECT_USER =
      """
      SELECT u.name IS NOT NULL AS found, u.withdrawn IS TRUE AS withdrawn, d.policies AS declared,
             d.created IS NOT NULL AS recorded,
             EXISTS (SELECT FROM used_user_name WHERE name = $1) AS used,
             coalesce(d.created, d.name IS NOT NULL AND u.spelling IS NOT DISTINCT FROM $1
               AND NOT EXISTS (SELECT FROM credential WHERE user_name = $1 AND description
                               IN ('Created with mc admin', 'Imported from MinIO'))) AS created
        FROM (SELECT) one LEFT JOIN app_user u ON u.name = $1::text
        LEFT JOIN declared_user d ON d.name = $1
      """;

  /// A change for the log and the audit log.
  ///
  /// @param withdrawn whether its subject has left the configuration
  record Change(String action, String target, boolean withdrawn) {}

  /// @param changes empty if the same has been declared before
  record Result(List<Change> changes, List<String> removedUsers) {}

  Future<Boolean> hasDeclarations() {
    return db.query(SELECT_ANY, DESCRIPTION).map(rows -> rows.iterator().next().getBoolean(0));
  }

  Future<Result> apply(DeclareUsers request) {
    var result = new Result(new ArrayList<>(), new ArrayList<>());
    return hasDeclarations()
        .compose(any ->
            !any && request.users().isEmpty()
                ? Future.succeededFuture(result)
                : IdentityTransaction.run(db, tx -> apply(tx, request, result).map(result)))
        .onSuccess(_ -> result.changes().forEach(DeclaredUserWriter::log));
  }

  private static void log(Change change) {
    if (change.withdrawn()) {
      LOG.warn(
          "No longer declared, and revoked action={} target=\"{}\"",
          change.action(),
          change.target());
    } else {
      LOG.info("Declared set-up applied {}", change.target());
    }
  }

  private Future<?> apply(IdentityTransaction tx, DeclareUsers request, Result result) {
    return NodeDeclarations.read(tx, keys, node, request.clustered())
        .compose(earlier ->
            SequentialFutures.forEach(
                    request.users(),
                    user ->
                        applyUser(tx, user, request, earlier, result)
                            .compose(_ ->
                                SequentialFutures.forEach(
                                    result.removedUsers().contains(user.name())
                                        ? List.<DeclaredKey>of()
                                        : user.keys(),
                                    key -> applyKey(tx, user.name(), key, earlier, result))))
                .compose(
                    _ -> new DeclarationWithdrawal(tx, request, earlier, result.changes()).run())
                .compose(_ ->
                    request.users().equals(earlier.own())
                        ? Future.succeededFuture()
                        : NodeDeclarations.write(tx, keys, node, request).mapEmpty()));
  }

  private static Future<?> applyUser(
      IdentityTransaction tx,
      DeclaredUser user,
      DeclareUsers request,
      NodeDeclarations earlier,
      Result result) {
    var name = user.name();
    AccessValidator.requireUserName("name", name);
    if (name.equals(Principal.ADMIN_USER) && user.policies().isEmpty()) {
      return Future.succeededFuture();
    }
    return tx.query(SELECT_USER, name)
        .compose(rows -> {
          var row = rows.iterator().next();
          boolean found = row.getBoolean("found");
          boolean removed = !found && row.getBoolean("used");
          boolean declaredBefore = row.getValue("declared") != null;
          if (name.equals(UserRepository.ANONYMOUS_USER_ID) || (removed && !declaredBefore)) {
            throw KintsugiException.conflict(
                "The name of user %s is reserved or has belonged to a removed user. Choose another."
                    .formatted(name));
          }
          if (removed && !request.unreferencedNames().contains(name)) {
            result.removedUsers().add(name);
            return Future.succeededFuture();
          }

          var own = earlier.findOwn(each -> each.name().equals(name));
          List<String> previous =
              !found || !declaredBefore
                  ? List.of()
                  : own == null ? IdentityRepository.names(row, "declared") : own.policies();
          boolean returns = row.getBoolean("withdrawn");
          if (returns && own != null) {
            // This node was out of the cluster when the user left the others' configuration.
            return Future.succeededFuture();
          }
          boolean created = !found || returns || row.getBoolean("created");
          if (found && declaredBefore && previous.equals(user.policies())) {
            return row.getBoolean("recorded")
                ? Future.succeededFuture()
                : tx.query("UPDATE declared_user SET created = $2 WHERE name = $1", name, created)
                    .mapEmpty();
          }
          var target = "user=" + name + " policies=" + user.policies();
          result.changes().add(new Change("declareUser", target, false));
          var policies =
              new NameChanges(
                  without(user.policies(), previous), without(previous, user.policies()));
          var change = new ChangeUser(name, returns ? false : null, policies, NameChanges.NONE);
          return (found ? Future.succeededFuture() : tx.insertUser(name, name))
              .compose(_ -> IdentityRepository.changeUser(tx, change))
              .compose(_ ->
                  tx.query(
                      "INSERT INTO declared_user VALUES ($1, $2, $3)"
                          + " ON CONFLICT (name) DO UPDATE SET policies = $2, created = $3",
                      name,
                      IdentityTransaction.toArray(user.policies()),
                      created))
              .mapEmpty();
        });
  }

  private static List<String> without(List<String> names, List<String> excluded) {
    return names.stream().filter(name -> !excluded.contains(name)).toList();
  }

  private Future<?> applyKey(
      IdentityTransaction tx,
      String user,
      DeclaredKey key,
      NodeDeclarations earlier,
      Result result) {
    var id = key.accessKey();
    var owner = earlier.findOwn(each -> each.hasKey(id));
    var previous =
        owner == null || !owner.name().equals(user)
            ? null
            : owner.keys().stream().filter(it -> it.accessKey().equals(id)).findAny().orElseThrow();
    return CredentialRepository.findForUpdate(tx, id)
        .compose(found ->
            found.isEmpty()
                ? createKey(tx, user, key, result).mapEmpty()
                : changeKey(tx, user, key, previous, found.get(), result).mapEmpty());
  }

  private Future<?> createKey(IdentityTransaction tx, String user, DeclaredKey key, Result result) {
    var declared = protect(user, key, null);
    return wasRevoked(tx, declared, key.secretKey(), false)
        .compose(revoked -> {
          if (revoked) {
            return Future.succeededFuture();
          }
          issuer.requireNotConfigured(key.accessKey());
          result.changes().add(changeOf(key, user));
          // The next revocation of this access key replaces the row with the secret of the last.
          return tx.query(
                  "INSERT INTO revoked_credential SELECT id || '/' || gen_random_uuid(), revoked, secret"
                      + " FROM revoked_credential WHERE id = $1 AND secret IS NOT NULL",
                  key.accessKey())
              .compose(_ -> CredentialRepository.insert(tx, declared))
              .mapEmpty();
        });
  }

  /// @param previous what this node has last declared for the same user
  private Future<?> changeKey(
      IdentityTransaction tx,
      String user,
      DeclaredKey key,
      @Nullable DeclaredKey previous,
      StoredCredential stored,
      Result result) {
    var old = stored.credential();
    var id = old.id();
    boolean sameUser = old.user().equals(user);
    if (old.kind() != CredentialKind.S3_KEY
        || !(sameUser || List.of(DESCRIPTION, FORMER_DESCRIPTION).contains(old.description()))) {
      throw KintsugiException.conflict(
          "The access key %s of user %s belongs to user %s. Choose another, or remove that key."
              .formatted(id, user, old.user()));
    }
    boolean inUse = issuer.hasSecret(stored, key.secretKey());
    boolean keepsSecret =
        previous != null && previous.secretKey().equals(key.secretKey()) && issuer.isUsable(stored);
    var grants =
        previous != null && previous.grants().equals(key.grants()) ? old.grants() : key.grants();
    if ((keepsSecret && !(inUse && sameUser)) || !grants.equals(key.grants())) {
      LOG.warn(
          "Declared key was changed by an administrator or on another node, and stays so until its declaration changes accessKey={}",
          id);
    }
    if (keepsSecret && (!sameUser || grants.equals(old.grants()))) {
      return Future.succeededFuture();
    }

    // The policy of an existing key stays, and its secret is bound to that.
    var declared = protect(user, key, old.policy());
    boolean sameSecret = keepsSecret || inUse;
    return (sameSecret
            ? Future.succeededFuture(false)
            : wasRevoked(tx, declared, key.secretKey(), true))
        .compose(revoked -> {
          if (revoked) {
            return previous != null && issuer.hasSecret(stored, previous.secretKey())
                ? DeclarationWithdrawal.withdrawKey(tx, old, result.changes()).mapEmpty()
                : Future.succeededFuture();
          }
          Future<?> changed = Future.succeededFuture();
          if (!sameSecret || !sameUser || !grants.equals(old.grants())) {
            result.changes().add(changeOf(key, user));
            var secret = (sameSecret ? stored : declared).protectedSecret();
            var next = new StoredCredential(old.withOwner(user, grants), secret);
            if (!sameSecret || !sameUser) {
              changed = lineage.endSecret(tx, old, sameUser);
            }
            changed = changed.compose(_ -> CredentialRepository.update(tx, next));
          }
          return keepsSecret
              ? changed.mapEmpty()
              : changed.compose(_ -> reinstate(tx, id, result)).mapEmpty();
        });
  }

  private static Future<?> reinstate(IdentityTransaction tx, String id, Result result) {
    return tx.query(
            "UPDATE credential SET disabled = false, withdrawn = NULL WHERE id = $1 AND withdrawn",
            id)
        .compose(rows -> {
          if (rows.rowCount() > 0) {
            result.changes().add(new Change("enableS3Key", "accessKey=" + id, false));
          }
          return replaceDescription(tx, id, FORMER_DESCRIPTION, DESCRIPTION);
        });
  }

  static Future<?> replaceDescription(IdentityTransaction tx, String id, String old, String next) {
    return tx.query(
        "UPDATE credential SET description = $3 WHERE id = $1 AND description = $2", id, old, next);
  }

  private static Change changeOf(DeclaredKey key, String user) {
    return new Change("declareUser", "accessKey=" + key.accessKey() + " user=" + user, false);
  }

  private StoredCredential protect(String user, DeclaredKey key, @Nullable String policy) {
    var chosen = new ChosenKey(key.accessKey(), key.secretKey());
    var request =
        new CreateCredential(
            CredentialKind.S3_KEY, user, DESCRIPTION, null, key.grants(), null, policy, chosen);
    return issuer.protect(issuer.generate(request, List.of()));
  }

  /// If the revoked secret is not known, it may be this one, unless the key was created again.
  private Future<Boolean> wasRevoked(
      IdentityTransaction tx, StoredCredential key, String secret, boolean exists) {
    var id = key.credential().id();
    return tx.query(
            "SELECT secret FROM revoked_credential"
                + " WHERE id = $1 OR (id > $1 || '/' AND id < $1 || '0')",
            id)
        .map(rows ->
            rows.stream()
                .anyMatch(row ->
                    row.getString(0) == null
                        ? !exists
                        : issuer.hasSecret(
                            new StoredCredential(key.credential(), row.getString(0)), secret)))
        .onSuccess(revoked -> {
          if (revoked) {
            LOG.warn(
                "Declared key stays revoked; remove it from the configuration or give it another secret accessKey={}",
                id);
          }
        });
  }
}
