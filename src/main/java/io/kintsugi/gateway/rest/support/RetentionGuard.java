package io.kintsugi.gateway.rest.support;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.ProvenanceContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.vertx.core.Future;
import java.util.List;
import java.util.Optional;

/// Refuses the calls that can end soft delete or a lock early, unless the caller's credential is
/// one that no secret of an S3 key can obtain. See docs/design/access.md.
public record RetentionGuard(MessageBus bus) {
  private enum Effect {
    NONE,
    /// Matters only in a store that retains or locks something.
    INDIRECT,
    DIRECT
  }

  private static final List<Risk> DESTRUCTIVE_RISKS =
      List.of(Risk.PURGE, Risk.DATA_LOSS, Risk.LOWER_PROTECTION, Risk.DATE_JUMP);

  /// Fails with FORBIDDEN if the caller may not make this administrative change.
  public Future<?> check(String operationId, RestRequest request) {
    var effect = effectOf(operationId, request);
    if (effect == Effect.NONE) {
      return Future.succeededFuture();
    }
    return findRefusal(request)
        .compose(refusal ->
            refusal.isEmpty()
                ? Future.succeededFuture()
                : (effect == Effect.DIRECT ? Future.succeededFuture(true) : retainsAnything())
                    .compose(matters ->
                        matters
                            ? Future.failedFuture(KintsugiException.forbidden(refusal.get()))
                            : Future.succeededFuture()));
  }

  /// Returns what to tell a caller who may not end retention. A change of the period of soft delete
  /// takes it to the catalog, where the old period cannot change during the comparison.
  public Future<Optional<String>> findRefusal(RestRequest request) {
    if (TokenAuthenticator.isLoopbackAdministrator(requireNonNull(request.principal()))) {
      return Future.succeededFuture(Optional.empty());
    }
    return bus.request(ProvenanceContract.GET_PROVENANCE, request.creator())
        .map(provenance ->
            provenance.independent()
                ? Optional.empty()
                : Optional.of(
                    ("This can end soft delete or a lock early, so it needs a credential that the"
                            + " secret of an S3 key cannot obtain, and yours, or your right to"
                            + " administer, may come from one."
                            + " On the host or in the container of node %s, run: %s"
                            + " and use the token that it prints as KINTSUGI_TOKEN, or to sign in"
                            + " to that node's dashboard.")
                        .formatted(provenance.node(), "'" + provenance.hostCommand() + "'")));
  }

  private static Effect effectOf(String operationId, RestRequest request) {
    return switch (operationId) {
      case "purgeBucket", "discardKeptVersions" -> Effect.DIRECT;
      // A fenced catalog cannot tell what is retained.
      case "rebuildCatalog" -> discardsJournal(request) ? Effect.DIRECT : Effect.NONE;
      case "foundCluster" ->
          request.body(body -> body.isSet("force")) ? Effect.DIRECT : Effect.NONE;
      // Whoever chooses the origins can move the data to a server of his own.
      case "createOrigin",
          "updateOrigin",
          "drainOrigin",
          "markOriginLost",
          "removeOrigin",
          "drainNode",
          "removeNode",
          "joinPrimary",
          "promoteSite",
          "demoteSite",
          "stopReplication",
          "confirmDate" ->
          Effect.INDIRECT;
      case "restoreBackup" -> effectOfRestore(request);
      case "runGc" ->
          indirectIf(
              request.body(
                  body -> body.isSet("release_orphans") || body.text("confirm_orphans") != null));
      // Without parity, the next disk that fails takes retained data with it.
      case "putBucket" ->
          indirectIf(
              acceptsDestructiveRisk(request)
                  || request.body(body -> body.isSet("confirm_lower_protection")));
      default -> indirectIf(acceptsDestructiveRisk(request));
    };
  }

  /// Wider access can bring back a former administrator, who would outlast the call.
  private static Effect effectOfRestore(RestRequest request) {
    if (request.query(query -> query.isSet("dry_run"))) {
      return Effect.NONE;
    }
    return request.acceptedRisks().contains(Risk.WIDER_ACCESS) ? Effect.DIRECT : Effect.INDIRECT;
  }

  private static boolean acceptsDestructiveRisk(RestRequest request) {
    return DESTRUCTIVE_RISKS.stream().anyMatch(request.acceptedRisks()::contains);
  }

  private static Effect indirectIf(boolean condition) {
    return condition ? Effect.INDIRECT : Effect.NONE;
  }

  private static boolean discardsJournal(RestRequest request) {
    return request.body(body ->
        !body.isSet("dry_run")
            && (body.isSet("accept_gap")
                || body.isSet("from_empty")
                || !body.textsOrEmpty("discard_journals").isEmpty()));
  }

  private Future<Boolean> retainsAnything() {
    var query = new ListBuckets(Selection.RETAINING, List.of("*"), 1);
    return bus.request(CatalogContract.LIST_BUCKETS, query)
        .map(list -> !list.buckets().isEmpty())
        .otherwise(true);
  }
}
