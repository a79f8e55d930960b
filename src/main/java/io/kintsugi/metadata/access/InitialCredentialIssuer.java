package io.kintsugi.metadata.access;

import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.InitialCredentials;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Issues the administrator's first token and S3 key, once per store.
///
/// A fenced database may be about to get the store's real credentials from the journal, so nothing
/// is issued into it. The operator gets a temporary token instead.
record InitialCredentialIssuer(
    CredentialRepository repository,
    CredentialIssuer issuer,
    FencedAccess fencedAccess,
    JournaledWriter journal) {
  private static final Logger LOG = LoggerFactory.getLogger(InitialCredentialIssuer.class);

  /// Well below the caller's timeout, after which nobody would see the secrets.
  private static final long JOURNAL_WAIT_SECONDS = 10;

  /// Returns the secrets even if the journal is unreachable, because they cannot be shown later.
  Future<InitialCredentials> issue(boolean needsToken, boolean needsS3Key) {
    if (fencedAccess.isFenced()) {
      return Future.succeededFuture(
          new InitialCredentials(
              null, null, null, needsToken ? fencedAccess.issueTemporaryToken() : null));
    }
    var token = generateIf(needsToken, CredentialKind.TOKEN, Map.of());
    var key =
        generateIf(
            needsS3Key, CredentialKind.S3_KEY, Map.of(Principal.ALL_BUCKETS, GrantLevel.OWNER));
    return repository
        .insertInitial(Stream.concat(token.stream(), key.stream()).map(issuer::protect).toList())
        .map(ids -> {
          var newToken = token.filter(issued -> ids.contains(issued.credential().id()));
          var newKey = key.filter(issued -> ids.contains(issued.credential().id()));
          return new InitialCredentials(
              newToken.map(IssuedCredential::secret).orElse(null),
              newKey.map(issued -> issued.credential().id()).orElse(null),
              newKey.map(IssuedCredential::secret).orElse(null),
              null);
        })
        .compose(issued ->
            issued.equals(InitialCredentials.NONE)
                ? Future.succeededFuture(issued)
                : journal
                    .awaitJournal()
                    .timeout(JOURNAL_WAIT_SECONDS, TimeUnit.SECONDS)
                    .onFailure(cause ->
                        LOG.warn(
                            "Initial credentials are not journaled yet cause=\"{}\"",
                            cause.getMessage()))
                    .transform(_ -> Future.succeededFuture(issued)));
  }

  private Optional<IssuedCredential> generateIf(
      boolean needed, CredentialKind kind, Map<String, GrantLevel> grants) {
    var request =
        new CreateCredential(
            kind, Principal.ADMIN_USER, "Created at first start", null, grants, null, null, null);
    return needed
        ? Optional.of(issuer.generate(request, List.of(Permission.ADMIN)))
        : Optional.empty();
  }
}
