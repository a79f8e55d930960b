package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.IamImportContract.IamImportReport;
import io.kintsugi.contract.access.IamImportContract.IamItemOutcome;
import io.kintsugi.contract.access.IamImportContract.ImportIam;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.metadata.access.ldap.LdapClient;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/// Imports an archive of MinIO in one transaction, so that a crash leaves all of it or nothing.
final class IamImporter {
  private record Source(MinioIamArchive archive, MinioLdapMappings ldap) {}

  private final Vertx vertx;
  private final FeatureDatabase db;
  private final CredentialIssuer issuer;
  private final PasswordRepository passwords;
  private final CredentialLineage lineage;
  private final @Nullable LdapClient directory;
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
      @Nullable LdapClient directory,
      InstantSource clock,
      String node) {
    this.directory = directory;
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
            .executeBlocking(() -> parse(request), false)
            .map(parsed -> requireNonNull(parsed))
            .compose(source -> source.ldap().findIdsIn(directory).map(source))
            .compose(source ->
                request.dryRun()
                    ? preview(source, request)
                    : IdentityTransaction.run(db, tx -> run(tx, source, request))));
  }

  private Source parse(ImportIam request) {
    var archive = MinioIamArchive.read(Base64.getDecoder().decode(request.archive()));
    return new Source(
        archive, new MinioLdapMappings(archive, directory == null ? null : directory.settings()));
  }

  private Future<IamImportReport> run(IdentityTransaction tx, Source source, ImportIam request) {
    return IdentitySnapshot.read(tx)
        .compose(existing -> plan(source, existing, request))
        .compose(plan ->
            plan.apply(tx, passwords)
                .compose(_ -> lineage.record(tx, plan.newAccessKeys(), request.creator()))
                .compose(_ -> audit(tx, plan.report(), request.creator()))
                .map(plan.report()));
  }

  /// Plans without the lock, so that a source cannot delay revocations with each of its passes.
  private Future<IamImportReport> preview(Source source, ImportIam request) {
    return IdentityTransaction.run(db, IdentitySnapshot::read)
        .compose(existing -> plan(source, existing, request))
        .map(IamImportPlan::report);
  }

  private Future<IamImportPlan> plan(Source source, IdentitySnapshot existing, ImportIam request) {
    return vertx
        .executeBlocking(
            () ->
                new IamImportPlan(
                    source.archive(), source.ldap(), existing, issuer, request, clock.instant()),
            false)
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
