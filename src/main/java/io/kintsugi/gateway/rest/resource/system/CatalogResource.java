package io.kintsugi.gateway.rest.resource.system;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CreateInitialCredentials;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.FoundStore;
import io.kintsugi.contract.metadata.JournalContract.GetJournal;
import io.kintsugi.contract.metadata.JournalContract.JournalView;
import io.kintsugi.contract.metadata.JournalContract.RebuildView;
import io.kintsugi.contract.metadata.JournalContract.StartRebuild;
import io.kintsugi.contract.metadata.JournalContract.StoreFounded;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// REST endpoints to found a store, inspect the catalog's journal and rebuild the catalog from the
/// origins.
public record CatalogResource(RuntimeEnvironment env) {
  private static final long FOUNDING_RETRY_MILLIS = 180_000;

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/admin/catalog", _ -> get()),
        RestRoute.post("/admin/catalog/rebuild", this::rebuild),
        RestRoute.post("/api/v1/cluster/found", this::found));
  }

  private Future<RestResponse> found(RestRequest httpRequest) {
    var request = httpRequest.body(body -> new FoundStore(body.isSet("force")));
    return env.bus()
        .request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
        .compose(before -> foundStore(httpRequest, request, before))
        .compose(store ->
            env.bus()
                .request(
                    AccessContract.CREATE_INITIAL_CREDENTIALS.at(env.node()),
                    new CreateInitialCredentials())
                .map(credentials ->
                    RestResponse.data(
                        new JsonObject()
                            .put("cluster_id", store.clusterId())
                            .put("created", store.created())
                            .put("token", credentials.token())
                            .put("access_key", credentials.accessKey())
                            .put("secret_key", credentials.secretKey()))));
  }

  /// Completes once this node has learned that the fence is lifted. The journal of a busy cluster
  /// may move meanwhile. The caller could not repeat the request, because founding ends its
  /// temporary token.
  private Future<StoreFounded> foundStore(
      RestRequest httpRequest, FoundStore request, Cluster before) {
    boolean wasUnfounded = FenceCode.UNFOUNDED.label().equals(before.fenceCode());
    var writer = new JournaledWriter(env.bus());
    return RetryPolicy.runWithDeadline(
            env,
            FOUNDING_RETRY_MILLIS,
            () -> !httpRequest.http().response().closed(),
            () ->
                env.bus()
                    .request(JournalContract.FOUND_STORE, request)
                    .compose(store -> writer.requireUnfenced().map(store)))
        .map(store -> new StoreFounded(store.clusterId(), store.created() || wasUnfounded));
  }

  private Future<RestResponse> get() {
    var pendingCheck =
        env.bus()
            .request(DatabaseContract.GET_STATUS, new DatabaseContract.GetDatabaseStatus(), 500)
            .map(DatabaseContract.DatabaseReport::pendingCheck)
            .otherwiseEmpty();
    return env.bus()
        .request(JournalContract.GET_JOURNAL, new GetJournal())
        .compose(view -> pendingCheck.map(check -> RestResponse.data(toJson(view, check))));
  }

  private Future<RestResponse> rebuild(RestRequest httpRequest) {
    var request = httpRequest.body(CatalogResource::parseRequest);
    if (request.acceptGap() || request.fromEmpty() || !request.discardJournals().isEmpty()) {
      AccessPolicy.requireConfirmed(Objects.requireNonNull(httpRequest.principal()));
    }
    return env.bus()
        .request(JournalContract.START_REBUILD, request)
        .map(view -> RestResponse.data(toJson(view, null)));
  }

  private static StartRebuild parseRequest(JsonFieldReader body) {
    return new StartRebuild(
        body.isSet("dry_run"),
        body.isSet("accept_gap"),
        body.isSet("from_empty"),
        body.textsOrEmpty("discard_journals"));
  }

  private static JsonObject toJson(JournalView view, @Nullable String pendingCheck) {
    var warnings = Stream.of(view.warning(), pendingCheck).filter(Objects::nonNull);
    var rebuild = view.rebuild();
    return new JsonObject()
        .put("state", view.state().label())
        .put("reason", view.reason())
        .put("journal_seq", view.durableSeq())
        .put("copies", view.copies())
        .put("origins", new JsonArray(view.origins()))
        .put("warning", warnings.reduce((a, b) -> a + "; " + b).orElse(null))
        .put("rebuild", rebuild == null ? null : toJson(rebuild));
  }

  public static JsonObject toJson(RebuildView rebuild) {
    var counts = new JsonObject(new TreeMap<>(rebuild.counts()));
    return new JsonObject()
        .put("dry_run", rebuild.dryRun())
        .put("phase", rebuild.phase().label())
        .put("phase_completed", rebuild.progress().completed())
        .put("phase_total", rebuild.progress().total())
        .put("from_seq", rebuild.fromSeq())
        .put("to_seq", rebuild.toSeq())
        .put("seq", rebuild.seq())
        .put("snapshot_seq", rebuild.snapshotSeq())
        .put("sources", new JsonArray(rebuild.sources()))
        .put("gaps", new JsonArray(rebuild.gaps()))
        .put("refused", new JsonArray(rebuild.refused()))
        .put("uncertain", new JsonArray(rebuild.uncertain()))
        .put("not_imported", new JsonArray(rebuild.notAdopted()))
        .put("loss_accepted", rebuild.lossAccepted())
        .put("caveat", rebuild.caveat())
        .put("counts", counts)
        .put("started", ResponseEnvelope.time(rebuild.started()))
        .put("ended", ResponseEnvelope.timeOrNull(rebuild.ended()))
        .put("error", rebuild.error());
  }
}
