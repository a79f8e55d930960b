package io.kintsugi.rest.resource;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.Cid;
import io.kintsugi.rest.support.CidBlockStore;
import io.kintsugi.rest.support.CidBlockStore.Known;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// REST endpoints to store, read, list and delete content-addressed blocks by CID.
public final class BlockResource {
  private static final int PAGE_BLOCKS = 100;
  private static final int PAGE_BLOCKS_MAX = 1_000;

  private final CidBlockStore blocks;

  public BlockResource(RuntimeEnvironment env) {
    blocks = new CidBlockStore(env);
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/blocks", this::list).takingBytes(),
        RestRoute.post("/api/v1/blocks", this::post).takingBytes(),
        RestRoute.get("/api/v1/blocks/count", this::count),
        RestRoute.get("/api/v1/blocks/{cid}", this::get).takingBytes(),
        RestRoute.put("/api/v1/blocks/{cid}", this::put).takingBytes(),
        RestRoute.delete("/api/v1/blocks/{cid}", this::delete).takingBytes());
  }

  private Future<RestResponse> post(RestRequest asked) {
    var bytes = asked.bytes();
    return blocks.name(bytes).compose(cid -> blocks.put(cid, bytes)).map(BlockResource::reply);
  }

  private Future<RestResponse> put(RestRequest asked) {
    var cid = cid(asked);
    var bytes = asked.bytes();
    return blocks
        .name(bytes)
        .compose(named ->
            named.equals(cid)
                ? blocks.put(cid, bytes).map(BlockResource::reply)
                : Future.failedFuture(mismatch(cid, named)));
  }

  private static KintsugiException mismatch(Cid wanted, Cid named) {
    return new KintsugiException(
        FailureCode.INVALID_REQUEST,
        "The body does not match the CID",
        Map.of(
            "cid",
            wanted.text(),
            "found",
            named.text(),
            "hint",
            "Send the block as raw bytes, or POST it to /api/v1/blocks to obtain its CID"));
  }

  private static RestResponse reply(CidBlockStore.Put put) {
    var body =
        body(new Known(put.cid(), put.sizeBytes(), put.backends())).put("created", put.created());
    return new RestResponse.Data(
        put.created() ? RestResponse.CREATED : RestResponse.OK, body, Map.of());
  }

  private Future<RestResponse> get(RestRequest asked) {
    asked.noQuery();
    var cid = cid(asked);
    if (asked.isHead()) {
      return blocks
          .find(cid)
          .map(known -> new RestResponse.Bytes(RestResponse.OK, null, headers(known)));
    }
    return blocks
        .get(cid)
        .map(held -> {
          var headers = headers(held.known());
          if (held.copied() != null) {
            headers.put("X-Kintsugi-Served-From", "cache");
            headers.put("X-Kintsugi-Cached-At", ResponseEnvelope.time(held.copied()));
          }
          return new RestResponse.Bytes(RestResponse.OK, held.bytes(), headers);
        });
  }

  private static Map<String, String> headers(Known known) {
    var headers = new TreeMap<String, String>();
    headers.put("Content-Length", Long.toString(known.sizeBytes()));
    headers.put("ETag", '"' + known.cid().text() + '"');
    headers.put("X-Kintsugi-Backends", String.join(",", known.backends()));
    return headers;
  }

  private Future<RestResponse> delete(RestRequest asked) {
    asked.noQuery();
    var cid = cid(asked);
    return blocks
        .delete(cid)
        .map(existed ->
            RestResponse.data(new JsonObject().put("cid", cid.text()).put("deleted", existed)));
  }

  private Future<RestResponse> list(RestRequest asked) {
    record Wish(@Nullable String after, int max) {}
    var request =
        asked.query(query ->
            new Wish(
                query.text("after"), (int) query.whole("limit", 1, PAGE_BLOCKS_MAX, PAGE_BLOCKS)));
    return blocks
        .list(
            request.after() == null ? null : parse("after", request.after()).text(), request.max())
        .map(page -> {
          var list = new JsonArray();
          page.blocks().forEach(block -> list.add(body(block)));
          return RestResponse.data(
              new JsonObject().put("blocks", list).put("next", page.nextAfter()));
        });
  }

  private Future<RestResponse> count(RestRequest asked) {
    asked.nothing();
    return blocks.count().map(count -> RestResponse.data(new JsonObject().put("count", count)));
  }

  private static Cid cid(RestRequest asked) {
    var text = asked.part("cid");
    asked.about("object", text);
    return parse("cid", text);
  }

  private static Cid parse(String field, String text) {
    try {
      return Cid.parse(text);
    } catch (IllegalArgumentException e) {
      var why = String.valueOf(e.getMessage());
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, field + " " + why, field, why);
    }
  }

  private static JsonObject body(Known block) {
    return new JsonObject()
        .put("cid", block.cid().text())
        .put("size", block.sizeBytes())
        .put("backends", new JsonArray(block.backends()));
  }
}
