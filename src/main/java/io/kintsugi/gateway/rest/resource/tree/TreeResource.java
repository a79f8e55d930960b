package io.kintsugi.gateway.rest.resource.tree;

import io.kintsugi.common.health.UnconfiguredOriginLookup;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigin;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.DeleteTree;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.FindEntry;
import io.kintsugi.contract.tree.TreeContract.GetTree;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.ListTrees;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.VersionEtags;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// REST endpoints to manage trees and to list their files and replicas.
public record TreeResource(RuntimeEnvironment env) {
  private static final int DEFAULT_PRIORITY = 100;

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/trees", _ -> list()),
        RestRoute.get("/api/v1/trees/{name}", this::get),
        RestRoute.put("/api/v1/trees/{name}", this::put),
        RestRoute.delete("/api/v1/trees/{name}", this::delete),
        RestRoute.get("/api/v1/trees/{name}/files", this::listFiles),
        RestRoute.get("/api/v1/trees/{name}/file", this::getFile));
  }

  private Future<RestResponse> list() {
    return env.bus()
        .request(TreeContract.LIST_TREES, new ListTrees())
        .map(found -> RestResponse.list("trees", found.trees(), tree -> toJson(tree, List.of())));
  }

  private Future<RestResponse> get(RestRequest httpRequest) {
    return env.bus()
        .request(TreeContract.GET_TREE, new GetTree(httpRequest.bucket()))
        .compose(tree ->
            UnconfiguredOriginLookup.list(env)
                .map(unconfigured -> toResponse(RestResponse.OK, tree, unconfigured)));
  }

  private Future<RestResponse> put(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    var ifMatch = VersionEtags.ifMatch(httpRequest);
    var request = httpRequest.body(body -> parseRequest(name, body, ifMatch));
    return env.bus()
        .request(TreeContract.PUT_TREE, request)
        .map(tree ->
            toResponse(
                tree.version() == 1 ? RestResponse.CREATED : RestResponse.OK, tree, List.of()));
  }

  private static PutTree parseRequest(String name, JsonFieldReader body, @Nullable Long ifMatch) {
    var sources = new ArrayList<Source>();
    for (var source : body.objects("sources")) {
      var priority = source.intValue("priority");
      sources.add(
          new Source(
              source.requiredText("origin"),
              source.textOrEmpty("path"),
              priority == null ? DEFAULT_PRIORITY : priority));
    }
    var conflicts = body.choiceOr("conflicts", ConflictPolicy.PRIORITY);
    boolean writes = body.isSet("writes");
    var copies = body.intValue("replication_factor");
    var maintenance = TreeMaintenanceResource.readPolicy(body, writes);
    boolean partialListings = body.isSet("partial_listings");
    var exclude = body.textsOrEmpty("exclude");
    return new PutTree(
        name, sources, conflicts, ifMatch, writes, copies, maintenance, partialListings, exclude);
  }

  private Future<RestResponse> delete(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    return env.bus()
        .request(TreeContract.DELETE_TREE, new DeleteTree(name))
        .map(_ -> RestResponse.data(new JsonObject().put("name", name).put("deleted", true)));
  }

  private Future<RestResponse> listFiles(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    var request =
        httpRequest.query(query ->
            new ListEntries(
                name,
                query.textOrEmpty("prefix"),
                query.text("delimiter"),
                query.text("after"),
                query.requiredInt("limit")));
    return env.bus()
        .request(TreeContract.LIST_ENTRIES, request)
        .map(page -> RestResponse.data(toJson(page)));
  }

  private Future<RestResponse> getFile(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    var key = httpRequest.query(query -> query.requiredText("key"));
    httpRequest.addLogContext("object", key);
    return env.bus()
        .request(TreeContract.FIND_ENTRY, new FindEntry(name, key))
        .map(found -> {
          httpRequest.access().requireLinkTarget(found.entry(), found.asOf() != null);
          return RestResponse.data(
              toJson(found.entry())
                  .mergeIn(completeness(found.unreachable()))
                  .put("as_of", ResponseEnvelope.timeOrNull(found.asOf())));
        });
  }

  private static RestResponse toResponse(
      int status, Tree tree, List<UnconfiguredOrigin> unconfigured) {
    return new RestResponse.Data(
        status, toJson(tree, unconfigured), VersionEtags.etag(tree.version()));
  }

  private static JsonObject toJson(Tree tree, List<UnconfiguredOrigin> unconfigured) {
    var sources = new JsonArray();
    for (var source : tree.sources()) {
      var json =
          new JsonObject()
              .put("origin", source.originId())
              .put("path", source.path())
              .put("priority", source.priority());
      unconfigured.stream()
          .filter(origin -> origin.id().equals(source.originId()))
          .forEach(origin -> json.put("problem", origin.reason()));
      sources.add(json);
    }
    return new JsonObject()
        .put("name", tree.name())
        .put("sources", sources)
        .put("conflicts", tree.conflicts().toString())
        .put("writes", tree.writes())
        .put("replication_factor", tree.replicationFactor())
        .put("partial_listings", tree.partialListings())
        .put("exclude", new JsonArray(tree.exclude()))
        .mergeIn(TreeMaintenanceResource.toJson(tree.effectiveMaintenance()))
        .put("created_at", ResponseEnvelope.time(tree.created()))
        .put("version", tree.version());
  }

  private static JsonObject toJson(EntryPage page) {
    var files = page.entries().stream().map(TreeResource::toJson).toList();
    return new JsonObject()
        .put("files", files)
        .put("common_prefixes", new JsonArray(page.commonPrefixes()))
        .put("next", page.next())
        .put("skipped", new JsonArray(page.skipped()))
        .mergeIn(completeness(page.unreachable()))
        .put("as_of", ResponseEnvelope.timeOrNull(page.asOf()));
  }

  private static JsonObject completeness(List<UnreachableOrigin> unreachable) {
    return new JsonObject()
        .put("complete", unreachable.isEmpty())
        .put("unreachable_origins", origins(unreachable));
  }

  public static JsonArray origins(List<UnreachableOrigin> unreachable) {
    var origins = new JsonArray();
    for (var origin : unreachable) {
      origins.add(new JsonObject().put("origin", origin.originId()).put("reason", origin.reason()));
    }
    return origins;
  }

  public static JsonObject toJson(Entry entry) {
    var copies = new JsonArray();
    for (var copy : entry.copies()) {
      copies.add(
          new JsonObject()
              .put("origin", copy.originId())
              .put("path", copy.path())
              .put("size", copy.fingerprint().sizeBytes())
              .put("modified", ResponseEnvelope.time(copy.fingerprint().modified()))
              .put("relation", copy.relation().toString())
              .put("sha256", copy.sha256())
              .put("verified", ResponseEnvelope.timeOrNull(copy.verified())));
    }
    return new JsonObject()
        .put("key", entry.key())
        .put("size", entry.fingerprint().sizeBytes())
        .put("modified", ResponseEnvelope.time(entry.fingerprint().modified()))
        .put("etag", entry.etag())
        .put("origin", entry.originId())
        .put("conflict_of", entry.conflictOf())
        .put("copies", copies);
  }
}
