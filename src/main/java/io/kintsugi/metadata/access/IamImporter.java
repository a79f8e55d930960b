package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.IamImportContract.IamImportReport;
import io.kintsugi.contract.access.IamImportContract.IamItemOutcome;
import io.kintsugi.contract.access.IamImportContract.ImportIam;
import io.kintsugi.core.KeyedSerialExecutor;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/// Imports an archive of MinIO in one transaction, so that a crash leaves all of it or nothing.
final class IamImporter {
  private final Vertx vertx;
  private final FeatureDatabase db;
  private final CredentialIssuer issuer;
  private final PasswordRepository passwords;
  private final CredentialLineage lineage;
  private final InstantSource clock;
  private final String node;

  /// One import at a time bounds the memory of parsed archives.
  private final KeyedSerialExecutor imports = new KeyedSerialExecutor();

  IamImporter(
      Vertx vertx,
      FeatureDatabase db,
      CredentialIssuer issuer,
      PasswordRepository passwords,
      CredentialLineage lineage,
      InstantSource clock,
      String node) {
    this.passwords = passwords;
    this.lineage = lineage;
    this.vertx = vertx;
    this.db = db;
    this.issuer = issuer;
    this.clock = clock;
    this.node = node;
  }

  Future<IamImportReport> run(ImportIam request) {
    return imports.submit(() ->
        vertx
            .executeBlocking(
                () -> MinioIamArchive.read(Base64.getDecoder().decode(request.archive())), false)
            .compose(archive ->
                request.dryRun()
                    ? preview(requireNonNull(archive), request)
                    : IdentityTransaction.run(
                        db, tx -> run(tx, requireNonNull(archive), request))));
  }

  private Future<IamImportReport> run(
      IdentityTransaction tx, MinioIamArchive archive, ImportIam request) {
    return IdentitySnapshot.read(tx)
        .compose(existing -> plan(archive, existing, request))
        .compose(plan ->
            plan.apply(tx, passwords)
                .compose(_ -> lineage.record(tx, plan.newAccessKeys(), request.creator()))
                .compose(_ -> audit(tx, plan.report(), request.creator()))
                .map(plan.report()));
  }

  /// Plans without the lock, so that a source cannot delay revocations with each of its passes.
  private Future<IamImportReport> preview(MinioIamArchive archive, ImportIam request) {
    return IdentityTransaction.run(db, IdentitySnapshot::read)
        .compose(existing -> plan(archive, existing, request))
        .map(IamImportPlan::report);
  }

  private Future<IamImportPlan> plan(
      MinioIamArchive archive, IdentitySnapshot existing, ImportIam request) {
    return vertx
        .executeBlocking(
            () -> new IamImportPlan(archive, existing, issuer, request, clock.instant()), false)
        .map(planned -> requireNonNull(planned));
  }

  /// Writes one entry for each new item, which is committed together with it.
  private Future<?> audit(
      IdentityTransaction tx, IamImportReport report, @Nullable Creator creator) {
    if (creator == null) {
      return Future.succeededFuture();
    }
    var created =
        report.items().stream()
            .filter(item -> item.outcome() == IamItemOutcome.CREATED)
            .map(item -> item.kind().label() + "=" + item.name())
            .toList();
    return tx.query(
        """
        INSERT INTO audit_entry (id, time, node, user_name, credential_id, protocol, client,
                                 action, target, outcome)
        SELECT gen_random_uuid(), $1, $2, $3, $4, 'rest', '', 'importIdentity', unnest($5::text[]), 'OK'
        """,
        clock.instant().atOffset(ZoneOffset.UTC),
        node,
        creator.user(),
        creator.credentialId(),
        IdentityTransaction.toArray(created));
  }
}
