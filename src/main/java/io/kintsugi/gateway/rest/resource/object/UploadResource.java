package io.kintsugi.gateway.rest.resource.object;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Part;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadLocation;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadPage;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.PutPart;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.GetTree;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.NewObjectEncryption;
import io.kintsugi.gateway.web.TreeUploadStaging;
import io.kintsugi.gateway.web.UploadCompletion;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/// REST endpoints for multipart uploads to buckets, or to trees.
public final class UploadResource {
  private static final int PARTS_PER_PAGE = 1_000;

  private final RuntimeEnvironment env;
  private final TreeUploadStaging staging;
  private final boolean forTrees;

  private UploadResource(RuntimeEnvironment env, boolean forTrees) {
    this.env = env;
    this.forTrees = forTrees;
    staging = new TreeUploadStaging(env);
  }

  public static UploadResource ofBuckets(RuntimeEnvironment env) {
    return new UploadResource(env, false);
  }

  public static UploadResource ofTrees(RuntimeEnvironment env) {
    return new UploadResource(env, true);
  }

  public List<RestRoute> routes() {
    var uploads = forTrees ? "/api/v1/trees/{name}/uploads" : "/api/v1/buckets/{name}/uploads";
    return List.of(
        RestRoute.get(uploads, this::list),
        RestRoute.post(uploads, this::create),
        RestRoute.get(uploads + "/{id}", this::get),
        RestRoute.delete(uploads + "/{id}", this::abort),
        RestRoute.put(uploads + "/{id}/parts/{number}", this::putPart).withObjectBody(),
        RestRoute.post(uploads + "/{id}/complete", this::complete));
  }

  /// Requires that a tree exists, because a name with a slash would address the staged files of
  /// another tree.
  private Future<String> findName(RestRequest httpRequest) {
    var name = ObjectResource.requireUserBucket(httpRequest);
    return forTrees
        ? env.bus().request(TreeContract.GET_TREE, new GetTree(name)).map(name)
        : Future.succeededFuture(name);
  }

  private Future<UploadLocation> locate(RestRequest httpRequest) {
    var key = ObjectResource.requireKey(httpRequest);
    return findName(httpRequest)
        .compose(name ->
            forTrees
                ? staging.locate(TreeUploadStaging.keyOf(name, key), httpRequest.pathParam("id"))
                : Future.succeededFuture(new UploadLocation(name, key, null, null)));
  }

  private Future<RestResponse> list(RestRequest httpRequest) {
    return findName(httpRequest)
        .map(name ->
            httpRequest.query(query ->
                new ListUploads(
                    name,
                    query.textOrEmpty("prefix"),
                    query.text("after"),
                    query.has("after") ? query.text("after_id") : null,
                    query.requiredInt("limit"))))
        .compose(request ->
            forTrees
                ? staging.list(request)
                : env.bus().request(CatalogMultipartContract.LIST_UPLOADS, request))
        .map(page -> RestResponse.data(toJson(page)));
  }

  private static JsonObject toJson(UploadPage page) {
    return JsonObject.of(
        "uploads",
        page.uploads().stream().map(upload -> toJson(upload.key(), upload)).toList(),
        "truncated",
        page.truncated());
  }

  private static JsonObject toJson(String key, Upload upload) {
    return new JsonObject()
        .put("id", upload.uploadId())
        .put("key", key)
        .put("created_at", ResponseEnvelope.time(upload.created()))
        .put(
            "expires_when_idle",
            upload.info().attributes().containsKey(VersionAttributes.REST_UPLOAD));
  }

  private Future<RestResponse> create(RestRequest httpRequest) {
    var name = ObjectResource.requireUserBucket(httpRequest);
    var key = ObjectResource.requireKey(httpRequest);
    var type = httpRequest.body(body -> Optional.ofNullable(body.text("content_type")));
    var attributes = new HashMap<>(Map.of(VersionAttributes.REST_UPLOAD, "true"));
    if (!forTrees) {
      attributes.putAll(httpRequest.access().newObjectAttributes());
    }
    var info =
        new ObjectInfo(
            0, "", type.orElse(null), Map.of(), Map.of(), env.clock().instant(), attributes);
    return (forTrees
            ? createInTree(requireNonNull(httpRequest.principal()), name, key, info)
            : NewObjectEncryption.createUpload(
                env, name, key, info, httpRequest.newObjectEncryption()))
        .map(upload -> RestResponse.data(toJson(key, upload)));
  }

  private Future<Upload> createInTree(Principal caller, String name, String key, ObjectInfo info) {
    return env.bus()
        .request(TreeContract.GET_TREE, new GetTree(name))
        .compose(tree -> {
          if (!tree.writes()) {
            throw KintsugiException.forbidden("Tree " + name + " is read-only");
          }
          PathExclusions.requireIncluded(tree, key);
          return staging.create(caller, TreeUploadStaging.keyOf(name, key), info);
        });
  }

  private Future<RestResponse> get(RestRequest httpRequest) {
    var key = ObjectResource.requireKey(httpRequest);
    var parts = new ArrayList<Part>();
    return locate(httpRequest)
        .compose(location -> collectParts(location, httpRequest.pathParam("id"), parts))
        .map(upload ->
            RestResponse.data(
                toJson(key, upload)
                    .put("size", parts.stream().mapToLong(Part::sizeBytes).sum())
                    .put(
                        "parts",
                        parts.stream()
                            .map(part -> toJson(part.number(), part.sizeBytes(), part.etag()))
                            .toList())));
  }

  private Future<Upload> collectParts(UploadLocation location, String id, List<Part> parts) {
    int after = parts.isEmpty() ? 0 : parts.getLast().number();
    return env.bus()
        .request(
            CatalogMultipartContract.LIST_PARTS,
            new ListParts(location.bucket(), location.key(), id, after, PARTS_PER_PAGE))
        .compose(page -> {
          parts.addAll(page.parts());
          return page.truncated()
              ? collectParts(location, id, parts)
              : Future.succeededFuture(page.upload());
        });
  }

  private static JsonObject toJson(int number, long sizeBytes, String etag) {
    return JsonObject.of("number", number, "size", sizeBytes, "etag", etag);
  }

  private Future<RestResponse> putPart(RestRequest httpRequest) {
    int number = Integer.parseInt(httpRequest.pathParam("number"));
    var located = locate(httpRequest);
    // Pauses the body during the lookup.
    httpRequest.bodyStream();
    return located
        .compose(location ->
            ContentRequests.upload(
                env,
                httpRequest,
                ObjectContract.PUT_PART,
                (size, body) ->
                    new PutPart(
                        location.bucket(),
                        location.key(),
                        httpRequest.pathParam("id"),
                        number,
                        size,
                        body,
                        null,
                        httpRequest.caller(),
                        null)))
        .map(part -> RestResponse.data(toJson(number, part.sizeBytes(), part.etag())));
  }

  /// The condition of an upload to a tree applies to the file, not to the staged object.
  private Future<RestResponse> complete(RestRequest httpRequest) {
    var key = ObjectResource.requireKey(httpRequest);
    var condition = ContentRequests.condition(httpRequest);
    var parts = httpRequest.body(body -> numberParts(requireNonNull(body.texts("etags"))));
    long sizeBytes = httpRequest.body(body -> body.requiredLong("size"));
    var located = locate(httpRequest);
    return located
        .map(location ->
            new CompleteUpload(
                location.bucket(),
                location.key(),
                httpRequest.pathParam("id"),
                parts,
                forTrees ? WritePrecondition.NONE : condition,
                sizeBytes,
                null,
                null,
                null))
        .compose(
            new UploadCompletion(
                    env,
                    httpRequest.caller(),
                    _ -> {},
                    () -> !httpRequest.http().response().closed())
                ::complete)
        .compose(committed ->
            forTrees
                ? staging
                    .publish(located.result(), committed, condition, httpRequest.caller())
                    .map(stored -> stored.entry().etag())
                : Future.succeededFuture(committed.info().etag()))
        .map(etag -> RestResponse.data(JsonObject.of("key", key, "size", sizeBytes, "etag", etag)));
  }

  private static List<PartRef> numberParts(List<String> etags) {
    return IntStream.range(0, etags.size())
        .mapToObj(index -> new PartRef(index + 1, etags.get(index)))
        .toList();
  }

  private Future<RestResponse> abort(RestRequest httpRequest) {
    var id = httpRequest.pathParam("id");
    return locate(httpRequest)
        .compose(at -> {
          var abort = new AbortUpload(at.bucket(), at.key(), id);
          return at.assembledEtag() == null
              ? env.bus().request(CatalogMultipartContract.ABORT_UPLOAD, abort).mapEmpty()
              : staging.deleteAssembled(at, at.assembledEtag()).mapEmpty();
        })
        .map(_ -> RestResponse.data(JsonObject.of("id", id)));
  }
}
