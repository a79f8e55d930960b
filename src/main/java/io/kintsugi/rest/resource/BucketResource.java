package io.kintsugi.rest.resource;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketStanding;
import io.kintsugi.contract.catalog.CatalogContract.ChangeBucket;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetStanding;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.support.ApiEnumValues;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.rest.support.UnreachableShardsJson;
import io.kintsugi.rest.support.VersionEtags;
import io.kintsugi.web.JsonFieldReader;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// REST endpoints for bucket settings and the durability report.
public final class BucketResource {
  private static final int DATA_MAX = 16;
  private static final int PARITY_MAX = 8;

  private final RuntimeEnvironment env;

  public BucketResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/buckets", this::list),
        RestRoute.get("/api/v1/buckets/{name}", this::get),
        RestRoute.put("/api/v1/buckets/{name}", this::put),
        RestRoute.delete("/api/v1/buckets/{name}", this::delete),
        RestRoute.get("/api/v1/standing", this::standing));
  }

  private Future<RestResponse> list(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(CatalogContract.LIST_BUCKETS, new ListBuckets())
        .map(all -> {
          var buckets = new JsonArray();
          all.buckets().forEach(bucket -> buckets.add(body(bucket)));
          return RestResponse.data(new JsonObject().put("buckets", buckets));
        });
  }

  private Future<RestResponse> get(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(asked.bucket()))
        .map(bucket -> reply(RestResponse.OK, bucket));
  }

  private Future<RestResponse> put(RestRequest asked) {
    var name = asked.bucket();
    var ifMatch = VersionEtags.ifMatch(asked);
    var change = asked.body(body -> readChange(name, body, ifMatch));
    return env.bus()
        .request(CatalogContract.CHANGE_BUCKET, change)
        .map(bucket -> reply(RestResponse.OK, bucket))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (!failure.is(FailureCode.NOT_FOUND)) {
            return Future.failedFuture(failure);
          }
          return VersionEtags.mustExist(asked)
              ? Future.failedFuture(
                  KintsugiException.of(
                      FailureCode.PRECONDITION_FAILED, "Bucket " + name + " does not exist"))
              : create(change).map(bucket -> reply(RestResponse.CREATED, bucket));
        });
  }

  private static ChangeBucket readChange(
      String name, JsonFieldReader body, @Nullable Long ifMatch) {
    return new ChangeBucket(
        name,
        layout(body.object("layout")),
        body.choice("class", ApiEnumValues.BUCKET_CLASSES),
        body.choice("strategy", ApiEnumValues.PLACEMENTS),
        body.choice("on_shortage", ApiEnumValues.ON_SHORTAGE),
        ifMatch,
        body.choice("versioning", ApiEnumValues.VERSIONING));
  }

  private static @Nullable ErasureLayout layout(@Nullable JsonFieldReader body) {
    if (body == null) {
      return null;
    }
    var k = body.wholeInt("k", 1, DATA_MAX);
    var m = body.wholeInt("m", 0, PARITY_MAX);
    for (var name : List.of("k", "m")) {
      if (!body.has(name)) {
        body.refuse(name, "is missing; a layout needs k data shards and m parity shards");
      }
    }
    return k == null || m == null ? null : new ErasureLayout(k, m);
  }

  /// Creates the bucket, then applies the settings that creation does not accept. A retry completes
  /// a partial result.
  private Future<Bucket> create(ChangeBucket request) {
    var bus = env.bus();
    return bus.request(
            CatalogContract.CREATE_BUCKET,
            new CreateBucket(request.name(), request.layout(), request.bucketClass(), null))
        .compose(bucket ->
            request.strategy() == null
                    && request.onShortage() == null
                    && request.versioning() == null
                ? Future.succeededFuture(bucket)
                : bus.request(CatalogContract.CHANGE_BUCKET, request));
  }

  private Future<RestResponse> delete(RestRequest asked) {
    asked.nothing();
    var name = asked.bucket();
    return env.bus()
        .request(CatalogContract.DELETE_BUCKET, new DeleteBucket(name))
        .map(_ -> RestResponse.data(new JsonObject().put("name", name).put("deleted", true)));
  }

  private Future<RestResponse> standing(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(CatalogContract.GET_STANDING, new GetStanding())
        .map(standing -> {
          var buckets = new JsonArray();
          standing.buckets().forEach(bucket -> buckets.add(body(bucket)));
          return RestResponse.data(
              new JsonObject()
                  .put("objects", standing.objects())
                  .put("bytes", standing.bytes())
                  .put("at", ResponseEnvelope.time(standing.at()))
                  .put("buckets", buckets));
        });
  }

  private static JsonObject body(BucketStanding standing) {
    var bySpare = new JsonObject();
    new TreeMap<>(standing.objectsBySpare()).forEach(bySpare::put);
    var body =
        new JsonObject()
            .put("bucket", standing.bucket())
            .put("layout", body(standing.layout()))
            .put("objects", standing.objects())
            .put("bytes", standing.bytes())
            .put("survives_losses", standing.survivesLosses())
            .put("objects_by_spare", bySpare)
            .put("oldest_verified", ResponseEnvelope.timeOrNull(standing.oldestVerified()));
    return UnreachableShardsJson.put(body, standing);
  }

  private static RestResponse reply(int status, Bucket bucket) {
    return new RestResponse.Data(status, body(bucket), VersionEtags.etag(bucket.version()));
  }

  private static JsonObject body(Bucket bucket) {
    return new JsonObject()
        .put("name", bucket.name())
        .put("layout", body(bucket.layout()))
        .put("class", bucket.bucketClass())
        .put("strategy", bucket.strategy())
        .put("on_shortage", bucket.onShortage())
        .put("warning", bucket.warning())
        .put("created_at", ResponseEnvelope.time(bucket.created()))
        .put("version", bucket.version())
        .put("versioning", bucket.versioning());
  }

  private static JsonObject body(ErasureLayout layout) {
    return new JsonObject().put("k", layout.k()).put("m", layout.m());
  }
}
