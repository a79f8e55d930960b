package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.ProvenanceContract;
import io.kintsugi.core.Secret;
import io.kintsugi.metadata.access.PasswordRepository.StoredPassword;
import io.kintsugi.metadata.access.S3SecretMatcher.Queries;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides whether a credential is *independent*: no secret of an S3 key can have obtained it. What
/// is not known to be independent is not.
///
/// A new token or password inherits the verdict on its creator, as a mark at the start of its
/// [lineage][CredentialLineage]. One of an earlier release has no mark, and is judged by its chain.
final class CredentialProvenance {
  private static final String INDEPENDENT = "via:independent";
  private static final String DEPENDENT = "via:s3-secret";
  static final String CONFIGURED_TOKEN_ID = "configured";

  /// The callers who have proved their access to the host.
  private static final Set<String> HOST_IDS =
      Set.of(ProvenanceContract.HOST_TOKEN_ID, Principal.TEMPORARY_TOKEN_ID, "loopback");

  private static final String SELECT_TOKEN =
      """
      SELECT secret, lineage, EXISTS (SELECT FROM bootstrap WHERE credential_id = c.id) AS initial
        FROM credential c WHERE id = $1 AND kind = 'token'
      """;

  private static final String SELECT_MARKS =
      """
      SELECT 1 FROM app_user WHERE name = $1 AND dependent_admin
      UNION ALL
      SELECT 1 FROM identity_group WHERE dependent_admin AND 'admin' = ANY (permissions) AND NOT disabled
         AND (name = ANY (ARRAY(SELECT unnest(groups) FROM identity_user WHERE name = $1) || $2::text[]) OR $3)
      """;

  private static final String MARK_EARLIER =
      """
      WITH tokens AS (
        UPDATE credential SET lineage = $1::text || lineage
         WHERE kind = 'token' AND cardinality(lineage) > 0 AND NOT lineage && ARRAY[$1, $2])
      UPDATE user_password SET lineage = $1::text || lineage
       WHERE cardinality(lineage) > 0 AND NOT lineage && ARRAY[$1, $2]
      """;

  private static final String MARK_PASSWORD =
      """
      WITH tokens AS (
        UPDATE credential SET lineage = $1::text || lineage
         WHERE kind = 'token' AND 'password:' || $2::text = ANY (lineage) AND $1 <> ALL (lineage))
      UPDATE user_password SET lineage = $1::text || lineage
       WHERE (user_name = $2 OR 'password:' || $2 = ANY (lineage))
         AND $1 <> ALL (coalesce(lineage, '{}'))
      """;

  private final FeatureDatabase db;
  private final PasswordRepository passwords;
  private final BrowserSessionCodec sessions;
  private final S3SecretMatcher secrets;

  /// By credential id, the digests of a configured token and of what follows its first colon.
  private final Map<String, List<String>> configured = new HashMap<>();

  /// Those that have matched a secret, which their holder could replace afterwards.
  private final Set<List<String>> exposed = new HashSet<>();

  CredentialProvenance(
      FeatureDatabase db,
      PasswordRepository passwords,
      BrowserSessionCodec sessions,
      S3SecretMatcher secrets) {
    this.db = db;
    this.passwords = passwords;
    this.sessions = sessions;
    this.secrets = secrets;
  }

  void configure(AccessVerticle.Settings settings) {
    secrets.setConfiguredSecret(settings.s3Secret(), settings.s3SecretFile());
    configured.clear();
    configure(CONFIGURED_TOKEN_ID, settings.adminToken());
    configure(ProvenanceContract.CONFIGURED_LOGIN_ID, settings.adminLogin());
  }

  private void configure(String id, @Nullable Secret secret) {
    if (secret != null) {
      var text = secret.reveal();
      var values = Stream.of(text, text.substring(text.indexOf(':') + 1));
      configured.put(
          id, values.filter(value -> !value.isEmpty()).map(S3SecretMatcher::digest).toList());
    }
  }

  Future<Boolean> isIndependent(Creator caller) {
    return isIndependent(db::query, caller);
  }

  Future<Boolean> isIndependent(IdentityTransaction tx, Creator caller) {
    return isIndependent(tx::query, caller);
  }

  /// Returns the chain of a new token or password, with the verdict on its creator.
  Future<List<String>> mark(IdentityTransaction tx, Creator creator, List<String> chain) {
    return isIndependent(tx::query, creator)
        .map(independent ->
            Stream.concat(
                    Stream.of(independent ? INDEPENDENT : DEPENDENT),
                    chain.stream().filter(id -> !id.equals(INDEPENDENT) && !id.equals(DEPENDENT)))
                .toList());
  }

  /// Marks the rows of earlier releases while a configured token is an S3 secret, so that they stay
  /// dependent when the configuration changes. The catalog must not be fenced.
  Future<?> markEarlierCredentials() {
    return isAnyConfiguredExposed(db::query)
        .compose(
            any -> any ? db.query(MARK_EARLIER, DEPENDENT, INDEPENDENT) : Future.succeededFuture());
  }

  /// Marks a password that has just been presented, and what was obtained with it, if it equals an
  /// S3 secret. Only an administrator's is compared with the keys of other users.
  Future<?> onPasswordVerified(Principal user, StoredPassword stored, String password) {
    if (stored.accessKey() != null || stored.lineage().contains(DEPENDENT)) {
      return Future.succeededFuture();
    }
    boolean administrator = AccessPolicy.allows(user.withUnconfirmed(false), Permission.ADMIN);
    return secrets
        .matchesAny(
            db::query,
            List.of(S3SecretMatcher.digest(password)),
            administrator ? null : user.user())
        .compose(equal ->
            equal ? db.query(MARK_PASSWORD, DEPENDENT, user.user()) : Future.succeededFuture());
  }

  private Future<Boolean> isIndependent(Queries queries, Creator caller) {
    return isCredentialIndependent(queries, caller)
        .compose(independent ->
            independent ? hasIndependentRights(queries, caller) : Future.succeededFuture(false));
  }

  /// Returns false if the caller or one of its groups has a [mark][PromotionRecorder]. Only its
  /// session tells the groups of an external identity.
  Future<Boolean> hasIndependentRights(Queries queries, Creator caller) {
    if (caller.user().equals(Principal.ADMIN_USER)) {
      return Future.succeededFuture(true);
    }
    var session = caller.session();
    boolean external = Principal.isExternal(caller.credentialId());
    var subject = external && session != null ? sessions.open(session).subject() : null;
    var identity = subject == null ? null : subject.identity();
    var groups = identity == null ? List.<String>of() : identity.groups();
    return queries
        .query(
            SELECT_MARKS,
            caller.user(),
            IdentityTransaction.toArray(groups),
            external && identity == null)
        .map(rows -> rows.size() == 0);
  }

  private Future<Boolean> isCredentialIndependent(Queries queries, Creator caller) {
    var id = caller.credentialId();
    var digests = configured.get(id);
    if (digests != null) {
      // A configured token must be able to rebuild a database that cannot be read.
      return isExposed(queries, digests).otherwise(false).map(match -> !match);
    }
    if (id.startsWith(Principal.PASSWORD_ID_PREFIX)) {
      return isPasswordIndependent(queries, caller);
    }
    return CredentialIssuer.isTokenId(id)
        ? isTokenIndependent(queries, id)
        : Future.succeededFuture(HOST_IDS.contains(id) || Principal.isExternal(id));
  }

  private Future<Boolean> isTokenIndependent(Queries queries, String id) {
    return queries
        .query(SELECT_TOKEN, id)
        .compose(rows -> {
          var row = rows.stream().findFirst().orElseThrow(CredentialResolver::unknown);
          return secrets
              .matchesAny(queries, List.of(row.getString("secret")), null)
              .compose(equal ->
                  equal || row.getBoolean("initial")
                      ? Future.succeededFuture(!equal)
                      : isChainIndependent(queries, CredentialLineage.read(row)));
        });
  }

  /// The session must be one of the present password, which may have replaced a dependent one.
  private Future<Boolean> isPasswordIndependent(Queries queries, Creator caller) {
    var login = requireNonNull(sessions.open(requireNonNull(caller.session())).subject());
    var passwordId = requireNonNull(login.password()).id();
    return queries
        .query("SELECT * FROM user_password WHERE user_name = $1", caller.user())
        .map(passwords::first)
        .compose(found ->
            found
                .filter(stored -> stored.id().equals(passwordId) && stored.accessKey() == null)
                .map(stored -> isChainIndependent(queries, stored.lineage()))
                .orElseGet(() -> Future.succeededFuture(false)));
  }

  /// Without a mark, a chain does not tell the configured login from the configured token. A row of
  /// 1.0.0-rc.2 has no chain at all.
  private Future<Boolean> isChainIndependent(Queries queries, List<String> chain) {
    if (chain.contains(DEPENDENT) || chain.contains(INDEPENDENT)) {
      return Future.succeededFuture(!chain.contains(DEPENDENT));
    }
    return chain.isEmpty() || !chain.stream().allMatch(CredentialProvenance::isNoS3Key)
        ? Future.succeededFuture(false)
        : isAnyConfiguredExposed(queries).map(any -> !any);
  }

  private static boolean isNoS3Key(String id) {
    return id.matches("(user|password|oidc|ldap):.*")
        || id.equals(CONFIGURED_TOKEN_ID)
        || HOST_IDS.contains(id)
        || CredentialIssuer.isTokenId(id);
  }

  private Future<Boolean> isAnyConfiguredExposed(Queries queries) {
    var checks = configured.values().stream().map(digests -> isExposed(queries, digests)).toList();
    return Future.all(checks).map(_ -> checks.stream().anyMatch(Future::result));
  }

  private Future<Boolean> isExposed(Queries queries, List<String> digests) {
    if (exposed.contains(digests)) {
      return Future.succeededFuture(true);
    }
    return secrets
        .matchesAny(queries, digests, null)
        .onSuccess(match -> {
          if (match) {
            exposed.add(digests);
          }
        });
  }
}
