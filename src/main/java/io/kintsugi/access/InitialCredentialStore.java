package io.kintsugi.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.OwnerOnlyFiles;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.CreateInitialCredentials;
import io.kintsugi.contract.access.AccessContract.InitialCredentials;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KeyedSerialExecutor;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Issues the administrator's first token and S3 key, and keeps them valid across a loss of the
/// database.
///
/// Their stored form is copied to a file in the data directory, and from there into an empty
/// database. A credential that was removed or changed is dropped from the file, so that losing the
/// database does not undo a revocation. Without a copy, an empty database gets new credentials.
final class InitialCredentialStore {
  static final String FILE_NAME = "initial-credentials.json";

  private static final Logger LOG = LoggerFactory.getLogger(InitialCredentialStore.class);

  record Document(List<StoredCredential> credentials) {}

  private final Vertx vertx;
  private final Path file;
  private final CredentialRepository repository;
  private final CredentialIssuer issuer;
  private final KeyedSerialExecutor updates = new KeyedSerialExecutor();
  private List<StoredCredential> saved = List.of();

  InitialCredentialStore(
      Vertx vertx, Path dataDirectory, CredentialRepository repository, CredentialIssuer issuer) {
    this.vertx = vertx;
    this.repository = repository;
    this.issuer = issuer;
    file = dataDirectory.resolve(FILE_NAME);
  }

  /// Reads the file and restores its credentials if the database never had initial ones.
  Future<Void> load() {
    return vertx
        .executeBlocking(this::readFile)
        .compose(credentials -> {
          saved = requireNonNull(credentials);
          return Future.all(saved.stream().map(this::restore).toList());
        })
        .compose(_ -> dropRevoked());
  }

  private List<StoredCredential> readFile() throws IOException {
    if (!Files.exists(file)) {
      return List.of();
    }
    try {
      return List.copyOf(JsonCodec.decode(Files.readAllBytes(file), Document.class).credentials());
    } catch (RuntimeException _) {
      LOG.warn("Ignoring the damaged copy of the initial credentials file={}", file);
      return List.of();
    }
  }

  private Future<Boolean> restore(StoredCredential stored) {
    return repository
        .insertInitial(stored)
        .onSuccess(inserted -> {
          if (inserted) {
            LOG.warn(
                "Restored an initial credential into an empty database id={}",
                stored.credential().id());
          }
        });
  }

  Future<InitialCredentials> create(CreateInitialCredentials request) {
    return updates.submit(() ->
        issueIf(request.token(), CredentialKind.TOKEN, Map.of())
            .compose(token ->
                issueIf(
                        request.s3Key(),
                        CredentialKind.S3_KEY,
                        Map.of(Principal.ALL_BUCKETS, GrantLevel.OWNER))
                    .map(key ->
                        new InitialCredentials(
                            token.map(IssuedCredential::secret).orElse(null),
                            key.map(issued -> issued.credential().id()).orElse(null),
                            key.map(IssuedCredential::secret).orElse(null)))));
  }

  private Future<Optional<IssuedCredential>> issueIf(
      boolean requested, CredentialKind kind, Map<String, GrantLevel> grants) {
    if (!requested) {
      return Future.succeededFuture(Optional.empty());
    }
    var issued =
        issuer.generate(
            new CreateCredential(
                kind, Principal.ADMIN_USER, "Created at first start", null, grants, null),
            List.of(Permission.ADMIN));
    var stored = issuer.protect(issued);
    return repository
        .insertInitial(stored)
        .compose(inserted -> {
          if (!inserted) {
            return Future.succeededFuture(Optional.empty());
          }
          var credentials = new ArrayList<>(saved);
          credentials.add(stored);
          // The secret must reach the operator even if the copy cannot be written.
          return save(credentials).otherwiseEmpty().map(Optional.of(issued));
        });
  }

  /// Removes the credentials from the file that the database no longer holds unchanged.
  Future<Void> dropRevoked() {
    return updates.submit(() -> {
      var lookups =
          saved.stream()
              .map(stored -> repository.find(stored.credential().kind(), stored.credential().id()))
              .toList();
      return Future.all(lookups)
          .compose(_ -> {
            var current =
                lookups.stream()
                    .flatMap(lookup -> lookup.result().stream())
                    .filter(saved::contains)
                    .toList();
            return current.size() == saved.size() ? Future.succeededFuture() : save(current);
          });
    });
  }

  private Future<Void> save(List<StoredCredential> credentials) {
    saved = List.copyOf(credentials);
    var json = JsonCodec.encodeToString(new Document(saved));
    return vertx
        .executeBlocking(() -> {
          OwnerOnlyFiles.write(file, json + "\n");
          return true;
        })
        .onFailure(cause -> LOG.error("Cannot save the initial credentials file={}", file, cause))
        .mapEmpty();
  }

  /// Returns the initial token if it has this hash.
  Optional<StoredCredential> findToken(String sha256) {
    return saved.stream()
        .filter(stored -> stored.credential().kind() == CredentialKind.TOKEN)
        .filter(stored -> stored.protectedSecret().equals(sha256))
        .findFirst();
  }
}
