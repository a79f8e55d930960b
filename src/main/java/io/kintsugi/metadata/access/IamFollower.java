package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.access.IamImportContract.FollowIam;
import io.kintsugi.contract.access.IamImportContract.FollowedIam;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.ZoneOffset;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies the revocations of an import's source, in one transaction with their audit entries.
final class IamFollower {
  private static final Logger LOG = LoggerFactory.getLogger(IamFollower.class);

  /// The other site decides on what it has sent.
  private static final String SELECT_LINKS =
      """
      SELECT true AS is_user, name, coalesce(%s, name) AS access_key, import_source, import_state,
             false AS declared
        FROM app_user WHERE shared IS DISTINCT FROM 'received'
      UNION ALL
      SELECT false, id, id, import_source, import_state, user_name IN (SELECT name FROM declared_user)
        FROM credential
       WHERE kind = 's3-key' AND shared IS DISTINCT FROM 'received'
      """
          .formatted(UserRepository.SPELLING);

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final FeatureDatabase db;
  private final CredentialIssuer issuer;
  private final CredentialLineage lineage;

  /// One call at a time bounds the memory of parsed archives.
  private final KeyedSerialExecutor calls = new KeyedSerialExecutor();

  IamFollower(
      Vertx vertx,
      RuntimeEnvironment env,
      FeatureDatabase db,
      CredentialIssuer issuer,
      CredentialLineage lineage) {
    this.vertx = vertx;
    this.env = env;
    this.db = db;
    this.issuer = issuer;
    this.lineage = lineage;
  }

  /// Plans without the lock first, so that a pass that changes nothing delays no revocation. It
  /// still waits for the journal, which an earlier attempt may not have reached.
  Future<FollowedIam> run(FollowIam request) {
    return new JournaledWriter(env.bus())
        .write(() ->
            calls.submit(() ->
                offload(() -> MinioIamArchive.read(Base64.getDecoder().decode(request.archive())))
                    .compose(archive ->
                        IdentityTransaction.run(db, tx -> prepare(tx, archive, request))
                            .compose(this::offload)
                            .compose(preview ->
                                preview.isEmpty()
                                    ? Future.succeededFuture(preview)
                                    : apply(archive, request)))))
        .map(plan ->
            new FollowedIam(
                plan.changes().stream()
                    .map(change -> change.subject() + ": " + change.reason())
                    .toList(),
                plan.unmatchedKeys(env.clock().instant()),
                plan.widerLdapGroups()));
  }

  private Future<IamFollowPlan> apply(MinioIamArchive archive, FollowIam request) {
    return IdentityTransaction.run(
            db,
            tx ->
                prepare(tx, archive, request)
                    .compose(this::offload)
                    .compose(
                        plan -> plan.apply(tx).compose(_ -> audit(tx, plan, request)).map(plan)))
        .onSuccess(plan -> {
          env.bus().publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
          for (var change : plan.changes()) {
            LOG.warn(
                "Revocation at the source applied source={} subject=\"{}\" detail=\"{}\"",
                request.source(),
                change.subject(),
                change.reason());
          }
        });
  }

  private Future<Callable<IamFollowPlan>> prepare(
      IdentityTransaction tx, MinioIamArchive archive, FollowIam request) {
    return IdentitySnapshot.read(tx)
        .compose(existing ->
            tx.query(SELECT_LINKS)
                .<Callable<IamFollowPlan>>map(rows ->
                    () ->
                        new IamFollowPlan(
                            archive,
                            existing,
                            toLinks(rows, true),
                            toLinks(rows, false),
                            issuer,
                            lineage,
                            request)));
  }

  private static Map<String, IamFollowPlan.Link> toLinks(RowSet<Row> rows, boolean ofUsers) {
    var links = new HashMap<String, IamFollowPlan.Link>();
    for (var row : rows) {
      if (row.getBoolean("is_user") == ofUsers) {
        var state = row.getString("import_state");
        var source = row.getString("import_source");
        var origin = IamFingerprint.decode(source);
        links.put(
            row.getString("name"),
            new IamFollowPlan.Link(
                row.getString("access_key"),
                origin == null ? source : null,
                state == null ? null : JsonCodec.decode(state, IamFollowPlan.SourceState.class),
                row.getBoolean("declared"),
                origin));
      }
    }
    return links;
  }

  private <T> Future<T> offload(Callable<T> work) {
    return vertx.executeBlocking(work, false).map(result -> requireNonNull(result));
  }

  private Future<?> audit(IdentityTransaction tx, IamFollowPlan plan, FollowIam request) {
    return tx.query(
        """
        INSERT INTO audit_entry (id, time, node, user_name, credential_id, protocol, client,
                                 action, target, outcome)
        SELECT gen_random_uuid(), $1, $2, $3, $4, 'rest', '', action, target, 'OK'
          FROM unnest($5::text[], $6::text[]) AS change (action, target)
        """,
        env.clock().instant().atOffset(ZoneOffset.UTC),
        env.node(),
        Principal.ADMIN_USER,
        request.source(),
        plan.changes().stream().map(IamFollowPlan.Change::action).toArray(String[]::new),
        plan.changes().stream()
            .map(change -> change.subject().replace(' ', '='))
            .toArray(String[]::new));
  }
}
