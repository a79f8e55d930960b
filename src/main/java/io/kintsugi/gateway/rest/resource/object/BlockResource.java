package io.kintsugi.gateway.rest.resource.object;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.Cid;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.CidBlockStore;
import io.kintsugi.gateway.rest.support.CidBlockStore.BlockInfo;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/// REST endpoints to store, read, list and delete content-addressed blocks by CID.
public final class BlockResource {

  private final CidBlockStore blocks;

  public BlockResource(RuntimeEnvironment env) {
    blocks = new CidBlockStore(env);
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/blocks", this::list).withBinaryBody(),
        RestRoute.post("/api/v1/blocks", this::post).withBinaryBody(),
        RestRoute.get("/api/v1/blocks/count", _ -> count()),
        RestRoute.get("/api/v1/blocks/{cid}", this::get).withBinaryBody(),
        RestRoute.put("/api/v1/blocks/{cid}", this::put).withBinaryBody(),
        RestRoute.delete("/api/v1/blocks/{cid}", this::delete).withBinaryBody());
  }

  private Future<RestResponse> post(RestRequest httpRequest) {
    var bytes = httpRequest.bytes();
    return blocks
        .computeCid(bytes)
        .compose(cid -> blocks.put(cid, bytes))
        .map(BlockResource::toResponse);
  }

  private Future<RestResponse> put(RestRequest httpRequest) {
    var cid = cid(httpRequest);
    var bytes = httpRequest.bytes();
    return blocks
        .computeCid(bytes)
        .compose(actual ->
            actual.equals(cid)
                ? blocks.put(cid, bytes).map(BlockResource::toResponse)
                : Future.failedFuture(mismatch(cid, actual)));
  }

  private static KintsugiException mismatch(Cid expected, Cid actual) {
    return new KintsugiException(
        FailureCode.INVALID_REQUEST,
        "The body does not match the CID",
        Map.of(
            "cid",
            expected.toBase32(),
            "found",
            actual.toBase32(),
            "hint",
            "Send the block as raw bytes, or POST it to /api/v1/blocks to obtain its CID"));
  }

  private static RestResponse toResponse(CidBlockStore.PutResult put) {
    var body = toJson(put.info()).put("created", put.created());
    return put.created() ? RestResponse.created(body) : RestResponse.data(body);
  }

  private Future<RestResponse> get(RestRequest httpRequest) {
    var cid = cid(httpRequest);
    if (httpRequest.isHead()) {
      return blocks
          .find(cid)
          .map(info -> new RestResponse.Bytes(RestResponse.OK, null, headers(info)));
    }
    return blocks
        .get(cid, httpRequest::onAbandoned)
        .map(block -> {
          var headers = headers(block.info());
          if (block.cachedAt() != null) {
            headers.put("X-Kintsugi-Served-From", "cache");
            headers.put("X-Kintsugi-Cached-At", ResponseEnvelope.time(block.cachedAt()));
          }
          return new RestResponse.Bytes(RestResponse.OK, block.bytes(), headers);
        });
  }

  private static Map<String, String> headers(BlockInfo info) {
    var headers = new TreeMap<String, String>();
    headers.put("Content-Length", Long.toString(info.sizeBytes()));
    headers.put("ETag", '"' + info.cid().toBase32() + '"');
    headers.put("X-Kintsugi-Backends", String.join(",", info.backends()));
    return headers;
  }

  private Future<RestResponse> delete(RestRequest httpRequest) {
    var cid = cid(httpRequest);
    return blocks
        .delete(cid)
        .map(existed ->
            RestResponse.data(new JsonObject().put("cid", cid.toBase32()).put("deleted", existed)));
  }

  private Future<RestResponse> list(RestRequest httpRequest) {
    var after = httpRequest.query(query -> Optional.ofNullable(query.text("after")));
    int limit = httpRequest.query(query -> query.requiredInt("limit"));
    return blocks
        .list(after.map(text -> parse("after", text).toBase32()).orElse(null), limit)
        .map(page -> {
          var list = page.blocks().stream().map(BlockResource::toJson).toList();
          return RestResponse.data(
              new JsonObject().put("blocks", list).put("next", page.nextAfter()));
        });
  }

  private Future<RestResponse> count() {
    return blocks.count().map(count -> RestResponse.data(new JsonObject().put("count", count)));
  }

  private static Cid cid(RestRequest httpRequest) {
    var text = httpRequest.pathParam("cid");
    httpRequest.addLogContext("object", text);
    return parse("cid", text);
  }

  private static Cid parse(String field, String text) {
    try {
      return Cid.parse(text);
    } catch (IllegalArgumentException e) {
      var reason = String.valueOf(e.getMessage());
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, field + " " + reason, field, reason)
          .withCause(e);
    }
  }

  private static JsonObject toJson(BlockInfo block) {
    return new JsonObject()
        .put("cid", block.cid().toBase32())
        .put("size", block.sizeBytes())
        .put("backends", new JsonArray(block.backends()));
  }
}
