package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.IamImportContract.IamImportReport;
import io.kintsugi.contract.access.IamImportContract.ImportIam;
import io.kintsugi.core.KeyedSerialExecutor;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.InstantSource;
import java.util.Base64;

/// Imports an archive of MinIO in one transaction, so that a crash leaves all of it or nothing.
final class IamImporter {
  private final Vertx vertx;
  private final FeatureDatabase db;
  private final CredentialIssuer issuer;
  private final PasswordRepository passwords;
  private final InstantSource clock;

  /// One import at a time bounds the memory of parsed archives.
  private final KeyedSerialExecutor imports = new KeyedSerialExecutor();

  IamImporter(
      Vertx vertx,
      FeatureDatabase db,
      CredentialIssuer issuer,
      PasswordRepository passwords,
      InstantSource clock) {
    this.passwords = passwords;
    this.vertx = vertx;
    this.db = db;
    this.issuer = issuer;
    this.clock = clock;
  }

  Future<IamImportReport> run(ImportIam request) {
    return imports.submit(() ->
        vertx
            .executeBlocking(
                () -> MinioIamArchive.read(Base64.getDecoder().decode(request.archive())), false)
            .compose(archive ->
                IdentityTransaction.run(db, tx -> run(tx, requireNonNull(archive), request))));
  }

  private Future<IamImportReport> run(
      IdentityTransaction tx, MinioIamArchive archive, ImportIam request) {
    return IdentitySnapshot.read(tx)
        .compose(existing ->
            vertx.executeBlocking(
                () -> new IamImportPlan(archive, existing, issuer, request, clock.instant()),
                false))
        .compose(planned -> {
          var plan = requireNonNull(planned);
          return request.dryRun()
              ? Future.succeededFuture(plan.report())
              : plan.apply(tx, passwords).map(plan.report());
        });
  }
}
