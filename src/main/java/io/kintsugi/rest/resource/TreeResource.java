package io.kintsugi.rest.resource;

import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeContract.DeleteTree;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.EntryPage;
import io.kintsugi.contract.TreeContract.FindEntry;
import io.kintsugi.contract.TreeContract.GetTree;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.ListTrees;
import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Silent;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.rest.support.VersionEtags;
import io.kintsugi.web.JsonFieldReader;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// REST endpoints to manage federated buckets and to list their files and replicas.
public final class TreeResource {
  private static final List<String> CONFLICTS = List.of("priority", "newest", "keep_both");
  private static final int PRIORITY_MAX = 1_000_000;
  private static final int PRIORITY = 100;
  private static final int PAGE_MAX = 1000;
  private static final int COPIES_MAX = 16;

  private final RuntimeEnvironment env;

  public TreeResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/trees", this::list),
        RestRoute.get("/api/v1/trees/{name}", this::get),
        RestRoute.put("/api/v1/trees/{name}", this::put),
        RestRoute.delete("/api/v1/trees/{name}", this::delete),
        RestRoute.get("/api/v1/trees/{name}/files", this::files),
        RestRoute.get("/api/v1/trees/{name}/file", this::file));
  }

  private Future<RestResponse> list(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(TreeContract.LIST_TREES, new ListTrees())
        .map(found -> {
          var trees = new JsonArray();
          found.trees().forEach(tree -> trees.add(body(tree)));
          return RestResponse.data(new JsonObject().put("trees", trees));
        });
  }

  private Future<RestResponse> get(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(TreeContract.GET_TREE, new GetTree(asked.bucket()))
        .map(tree -> reply(RestResponse.OK, tree));
  }

  private Future<RestResponse> put(RestRequest asked) {
    var name = asked.bucket();
    var ifMatch = VersionEtags.ifMatch(asked);
    var request = asked.body(body -> wish(name, body, ifMatch));
    return env.bus()
        .request(TreeContract.PUT_TREE, request)
        .map(tree -> reply(tree.version() == 1 ? RestResponse.CREATED : RestResponse.OK, tree));
  }

  private static PutTree wish(String name, JsonFieldReader body, @Nullable Long ifMatch) {
    var sources = new ArrayList<Source>();
    if (!body.has("sources")) {
      body.refuse("sources", "is missing; expected a list of {origin, path} objects");
    }
    for (var source : body.objects("sources")) {
      var priority = source.wholeInt("priority", 0, PRIORITY_MAX);
      sources.add(
          new Source(
              source.requiredText("origin"),
              Objects.requireNonNullElse(source.text("path"), ""),
              priority == null ? PRIORITY : priority));
    }
    var conflicts = Objects.requireNonNullElse(body.choice("conflicts", CONFLICTS), "priority");
    boolean writes = Boolean.TRUE.equals(body.flag("writes"));
    var copies = body.wholeInt("replication_factor", 1, COPIES_MAX);
    var care = TreeMaintenanceResource.wish(body, writes);
    return new PutTree(name, sources, conflicts, ifMatch, writes, copies, care);
  }

  private Future<RestResponse> delete(RestRequest asked) {
    asked.nothing();
    var name = asked.bucket();
    return env.bus()
        .request(TreeContract.DELETE_TREE, new DeleteTree(name))
        .map(_ -> RestResponse.data(new JsonObject().put("name", name).put("deleted", true)));
  }

  private Future<RestResponse> files(RestRequest asked) {
    var name = asked.bucket();
    var request =
        asked.query(query ->
            new ListEntries(
                name,
                Objects.requireNonNullElse(query.text("prefix"), ""),
                query.text("delimiter"),
                query.text("after"),
                (int) query.whole("limit", 1, PAGE_MAX, PAGE_MAX)));
    return env.bus()
        .request(TreeContract.LIST_ENTRIES, request)
        .map(page -> RestResponse.data(body(page)));
  }

  private Future<RestResponse> file(RestRequest asked) {
    var name = asked.bucket();
    var key = asked.query(query -> Objects.requireNonNullElse(query.text("key"), ""));
    if (key.isEmpty()) {
      throw KintsugiException.of(
          FailureCode.VALIDATION_ERROR, "key is missing", "key", "is missing");
    }
    asked.about("object", key);
    return env.bus()
        .request(TreeContract.FIND_ENTRY, new FindEntry(name, key))
        .map(found ->
            RestResponse.data(
                body(found.entry())
                    .mergeIn(completeness(found.silent()))
                    .put("as_of", ResponseEnvelope.timeOrNull(found.asOf()))));
  }

  private static RestResponse reply(int status, Tree tree) {
    return new RestResponse.Data(status, body(tree), VersionEtags.etag(tree.version()));
  }

  private static JsonObject body(Tree tree) {
    var sources = new JsonArray();
    for (var source : tree.sources()) {
      sources.add(
          new JsonObject()
              .put("origin", source.originId())
              .put("path", source.path())
              .put("priority", source.priority()));
    }
    return new JsonObject()
        .put("name", tree.name())
        .put("sources", sources)
        .put("conflicts", tree.conflicts())
        .put("writes", tree.writes())
        .put("replication_factor", tree.replicationFactor())
        .mergeIn(TreeMaintenanceResource.body(tree.cared()))
        .put("created_at", ResponseEnvelope.time(tree.created()))
        .put("version", tree.version());
  }

  private static JsonObject body(EntryPage page) {
    var files = new JsonArray();
    page.entries().forEach(entry -> files.add(body(entry)));
    return new JsonObject()
        .put("files", files)
        .put("common_prefixes", new JsonArray(page.commonPrefixes()))
        .put("next", page.next())
        .mergeIn(completeness(page.silent()))
        .put("as_of", ResponseEnvelope.timeOrNull(page.asOf()));
  }

  private static JsonObject completeness(List<Silent> silent) {
    return new JsonObject()
        .put("complete", silent.isEmpty())
        .put("silent_origins", origins(silent));
  }

  static JsonArray origins(List<Silent> silent) {
    var origins = new JsonArray();
    for (var one : silent) {
      origins.add(new JsonObject().put("origin", one.originId()).put("reason", one.reason()));
    }
    return origins;
  }

  static JsonObject body(Entry entry) {
    var copies = new JsonArray();
    for (var copy : entry.copies()) {
      copies.add(
          new JsonObject()
              .put("origin", copy.originId())
              .put("path", copy.path())
              .put("size", copy.stamp().sizeBytes())
              .put("modified", ResponseEnvelope.time(copy.stamp().modified()))
              .put("relation", copy.relation())
              .put("sha256", copy.sha256())
              .put("verified", ResponseEnvelope.timeOrNull(copy.verified())));
    }
    return new JsonObject()
        .put("key", entry.key())
        .put("size", entry.stamp().sizeBytes())
        .put("modified", ResponseEnvelope.time(entry.stamp().modified()))
        .put("etag", entry.etag())
        .put("origin", entry.originId())
        .put("conflict_of", entry.conflictOf())
        .put("copies", copies);
  }
}
