package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.DeclareUsers;
import io.kintsugi.contract.access.IdentityContract.DeclaredKey;
import io.kintsugi.contract.access.IdentityContract.DeclaredUser;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.List;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Ends the keys and users that have left the configuration of every node.
///
/// They are disabled and marked as withdrawn, so that a start with a wrong configuration can be
/// undone by declaring them again. An administrator who disables or enables one clears that mark.
record DeclarationWithdrawal(
    IdentityTransaction tx,
    DeclareUsers request,
    NodeDeclarations declarations,
    List<DeclaredUserWriter.Change> changes) {
  private static final Logger LOG = LoggerFactory.getLogger(DeclarationWithdrawal.class);

  Future<Void> run() {
    var previous =
        requireNonNullElse(declarations.own(), List.<DeclaredUser>of()).stream()
            .flatMap(user -> user.keys().stream())
            .map(DeclaredKey::accessKey);
    return tx.query(
            "SELECT * FROM credential WHERE kind = 's3-key' AND shared IS DISTINCT FROM 'received'"
                + " AND (id = ANY ($1) OR description = $2 AND coalesce(lineage, '{}') = '{}')"
                + " ORDER BY id",
            previous.toArray(String[]::new),
            DeclaredUserWriter.DESCRIPTION)
        .map(rows ->
            rows.stream()
                .map(row -> CredentialRepository.toStored(row).credential())
                .filter(key -> hasLeft("accessKey=" + key.id(), user -> user.hasKey(key.id())))
                .toList())
        .compose(keys -> SequentialFutures.forEach(keys, key -> withdrawKey(tx, key, changes)))
        .compose(_ ->
            tx.query(
                """
                SELECT d.name, d.policies, d.created, i.disabled IS TRUE AS disabled,
                       u.name IS NOT NULL AND shared IS DISTINCT FROM 'received' AS found,
                       ARRAY(SELECT document FROM identity_policy
                              WHERE name = ANY (d.policies) AND name = ANY (i.policies)) AS documents
                  FROM declared_user d LEFT JOIN app_user u USING (name)
                  LEFT JOIN identity_user i USING (name) ORDER BY d.name
                """))
        .compose(rows -> SequentialFutures.forEach(rows.stream().toList(), this::withdrawUser));
  }

  /// A key or user that no node has a record of was declared under 1.0.0-rc.3, or was restored.
  private boolean hasLeft(String subject, Predicate<DeclaredUser> declares) {
    if (request.users().stream().anyMatch(declares)) {
      return false;
    }
    if (declarations.findOwn(declares) == null) {
      return declarations.isDeclaredNowhereElse(declares);
    }
    var nodes = declarations.peersThatDeclare(declares);
    if (!nodes.isEmpty()) {
      LOG.warn(
          "No longer declared here, but works until it leaves the configuration of other nodes target=\"{}\" nodes={}",
          subject,
          nodes);
    }
    return nodes.isEmpty();
  }

  static Future<?> withdrawKey(
      IdentityTransaction tx, Credential key, List<DeclaredUserWriter.Change> changes) {
    changes.add(
        new DeclaredUserWriter.Change(
            "disableS3Key", "accessKey=" + key.id() + " user=" + key.user(), true));
    Future<?> disabled =
        key.disabled()
            ? Future.succeededFuture()
            : KeyWriter.setDisabled(tx, key, true)
                .compose(_ ->
                    tx.query("UPDATE credential SET withdrawn = true WHERE id = $1", key.id()));
    return disabled.compose(_ ->
        DeclaredUserWriter.replaceDescription(
            tx, key.id(), DeclaredUserWriter.DESCRIPTION, DeclaredUserWriter.FORMER_DESCRIPTION));
  }

  /// A user who existed before the declaration loses only its policies. If one of them has a Deny,
  /// that would give the user's other keys more, so they stay and the user is disabled.
  private Future<?> withdrawUser(Row row) {
    var name = row.getString("name");
    if (!hasLeft("user=" + name, user -> user.name().equals(name))) {
      return Future.succeededFuture();
    }
    var forgotten = tx.query("DELETE FROM declared_user WHERE name = $1", name);
    if (!row.getBoolean("found")) {
      return forgotten;
    }
    boolean denies =
        IdentityRepository.names(row, "documents").stream()
            .anyMatch(document -> BucketPolicyParser.keepDenyStatements(document).isPresent());
    boolean disables =
        (denies || Boolean.TRUE.equals(row.getBoolean("created"))) && !row.getBoolean("disabled");
    var detached = denies ? List.<String>of() : IdentityRepository.names(row, "policies");
    changes.add(
        new DeclaredUserWriter.Change(
            disables ? "disableUser" : "changeUserRights",
            "user=" + name + " detached=" + detached,
            true));
    var change =
        new ChangeUser(
            name, disables ? true : null, new NameChanges(List.of(), detached), NameChanges.NONE);
    return forgotten
        .compose(_ -> IdentityRepository.changeUser(tx, change))
        .compose(_ ->
            tx.query(
                "UPDATE app_user SET withdrawn = true WHERE name = $1 AND $2", name, disables));
  }
}
