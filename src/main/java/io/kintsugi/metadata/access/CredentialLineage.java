package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.ListObtained;
import io.kintsugi.contract.access.AccessContract.ObtainedCredential;
import io.kintsugi.contract.access.AccessContract.ObtainedList;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.LabeledEnum;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Records with which credential another one was obtained, and follows that on a revocation.
///
/// A key whose secret is a password takes with it what that secret gave: the password ends, and the
/// keys and tokens that its user made for themselves are disabled. What an administrator's
/// credential has created stays in use and is only listed, since ending it would turn each rotation
/// into an outage. A row holds its whole chain, so removing a link hides nothing.
record CredentialLineage(
    FeatureDatabase db,
    PasswordRepository passwords,
    BrowserSessionCodec sessions,
    TemporaryKeyRevocations revocations,
    CredentialProvenance provenance) {
  private static final Logger LOG = LoggerFactory.getLogger(CredentialLineage.class);

  /// A row of 1.0.0-rc.2 has no lineage. It is listed if the user `$2` could have made it.
  private static final String SELECT_OBTAINED =
      """
      SELECT id, kind, user_name, disabled FROM credential
       WHERE id <> $1 AND (expires IS NULL OR expires > now())
         AND coalesce($1 = ANY (lineage), user_name = $2 AND kind = 's3-key' AND grants = '{}')
      UNION ALL
      SELECT 'password:' || user_name, NULL, user_name, false FROM user_password
       WHERE 'password:' || user_name <> $1 AND access_key IS NULL
         AND coalesce($1 = ANY (lineage), user_name = $2)
      ORDER BY 3, 1
      """;

  /// Records who has created these credentials or chosen their secret. Fails with AUTH_ERROR if the
  /// creator has been revoked, so that a request in flight cannot slip past a revocation.
  Future<?> record(IdentityTransaction tx, List<String> ids, @Nullable Creator creator) {
    return creator == null
        ? Future.succeededFuture()
        : (ids.stream().anyMatch(CredentialIssuer::isTokenId)
                ? markedChainOf(tx, creator)
                : chainOf(tx, creator))
            .compose(chain ->
                tx.query(
                    "UPDATE credential SET lineage = ARRAY(SELECT unnest(lineage) EXCEPT SELECT unnest($2::text[])) || $2 WHERE id = ANY ($1)",
                    IdentityTransaction.toArray(ids),
                    IdentityTransaction.toArray(chain)));
  }

  /// Returns nothing if the user does not exist. Fails like [#record].
  Future<Optional<PasswordRepository.StoredPassword>> setPassword(
      String user, String hash, @Nullable Creator creator) {
    return IdentityTransaction.run(
        db,
        tx ->
            (creator == null
                    ? Future.succeededFuture(List.<String>of())
                    : markedChainOf(tx, creator))
                .compose(chain -> passwords.set(tx, user, hash, chain)));
  }

  private Future<List<String>> markedChainOf(IdentityTransaction tx, Creator creator) {
    return chainOf(tx, creator).compose(chain -> provenance.mark(tx, creator, chain));
  }

  /// Revocations take the same lock as this transaction, so each either precedes this or sees its
  /// result.
  private Future<List<String>> chainOf(IdentityTransaction tx, Creator creator) {
    var id = creator.credentialId();
    return tx.query("SELECT FROM identity_user WHERE name = $1 AND disabled", creator.user())
        .compose(rows -> {
          if (rows.size() > 0) {
            throw CredentialResolver.unknown();
          }
          if (id.startsWith(Principal.PASSWORD_ID_PREFIX)) {
            return chainOfPassword(tx, creator);
          }
          return CredentialIssuer.isTokenId(id)
              ? chainOfStored(tx, id)
              : Future.succeededFuture(List.<String>of());
        })
        .map(earlier -> {
          var chain = new LinkedHashSet<>(earlier);
          chain.add(ListObtained.ofUser(creator.user()).source());
          chain.addLast(id);
          return List.copyOf(chain);
        });
  }

  private Future<List<String>> chainOfPassword(IdentityTransaction tx, Creator creator) {
    var login = requireNonNull(sessions.open(requireNonNull(creator.session())).subject());
    var passwordId = requireNonNull(login.password()).id();
    return passwords
        .findForUpdate(tx, creator.user())
        .compose(found -> {
          var password =
              found
                  .filter(row -> passwordId.startsWith(row.id()))
                  .orElseThrow(CredentialResolver::unknown);
          return password.accessKey() == null
              ? Future.succeededFuture(password.lineage())
              : chainOfStored(tx, password.accessKey());
        });
  }

  private static Future<List<String>> chainOfStored(IdentityTransaction tx, String id) {
    return tx.query(
            "SELECT array_append(lineage, id) AS chain FROM credential WHERE id = $1 AND NOT disabled",
            id)
        .map(rows ->
            IdentityRepository.names(
                rows.stream().findFirst().orElseThrow(CredentialResolver::unknown), "chain"));
  }

  /// Ends what the secret of a key has given. Must precede the change of the key.
  ///
  /// @param replaced whether the key stays with its user, and gets another secret
  Future<?> endSecret(IdentityTransaction tx, Credential key, boolean replaced) {
    // The key may be the only record of the spelling.
    return tx.query(
            "UPDATE app_user SET spelling = " + UserRepository.SPELLING + " WHERE name = $1",
            key.user())
        .compose(_ -> isLoginKey(tx, key))
        .compose(login -> {
          if (!login) {
            return Future.succeededFuture();
          }
          return (replaced
                  ? passwords.followKey(tx, key.user(), key.id())
                  : passwords.remove(tx, key.user()))
              .mapEmpty();
        })
        // Temporary keys must not return if the key gets the same secret again.
        .compose(_ -> revocations.revoke(tx, key.id()))
        // The source of an import does not know the next secret.
        .compose(_ -> tx.query("UPDATE credential SET import_source = '' WHERE id = $1", key.id()))
        .compose(_ -> disableOwnKeys(tx, key));
  }

  /// Like [#endSecret], for a secret that the source of an import has replaced. The new one becomes
  /// the user's password only if the old one was.
  Future<?> replaceSecretOfSource(IdentityTransaction tx, Credential key) {
    return tx.query(
            "SELECT FROM user_password WHERE user_name = $1 AND access_key = $2",
            key.user(),
            key.id())
        .compose(chosen -> endSecret(tx, key, chosen.size() == 0));
  }

  /// Returns whether the password of the key's user is its secret, or was chosen with that.
  Future<Boolean> isLoginKey(IdentityTransaction tx, Credential key) {
    return passwords
        .findForUpdate(tx, key.user())
        .map(found -> found.filter(row -> key.id().equals(row.accessKey())).isPresent());
  }

  /// Disables the keys and tokens that a user has made after signing in with this one.
  static Future<?> disableOwnKeys(IdentityTransaction tx, Credential key) {
    return tx.query(
            "UPDATE credential SET disabled = true WHERE user_name = $2 AND NOT disabled"
                + " AND id <> $1 AND lineage @> ARRAY[$1, 'password:' || $2] RETURNING id",
            key.id(),
            key.user())
        .onSuccess(rows ->
            rows.forEach(row ->
                LOG.warn(
                    "Disabling a credential that was made with a revoked secret; enable or replace it if you trust it id={} obtainedWith={}",
                    row.getString(0),
                    key.id())));
  }

  Future<ObtainedList> list(ListObtained request) {
    var source = request.source();
    var user = AccessSyntax.toUserName(source.replace(Principal.PASSWORD_ID_PREFIX, ""));
    return db.query(SELECT_OBTAINED, source, user)
        .map(rows -> new ObtainedList(rows.stream().map(CredentialLineage::toObtained).toList()));
  }

  private static ObtainedCredential toObtained(Row row) {
    var kind = row.getString("kind");
    return new ObtainedCredential(
        row.getString("id"),
        kind == null ? null : LabeledEnum.parse(CredentialKind.class, kind),
        row.getString("user_name"),
        row.getBoolean("disabled"));
  }

  static List<String> read(Row row) {
    return row.getValue("lineage") == null ? List.of() : IdentityRepository.names(row, "lineage");
  }
}
