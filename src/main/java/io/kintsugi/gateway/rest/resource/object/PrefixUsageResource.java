package io.kintsugi.gateway.rest.resource.object;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.throttle.TenantTaskQueue;
import io.kintsugi.contract.catalog.PrefixUsageContract;
import io.kintsugi.contract.catalog.PrefixUsageContract.MeasurePrefixes;
import io.kintsugi.contract.catalog.PrefixUsageContract.PrefixUsage;
import io.kintsugi.contract.catalog.PrefixUsageContract.PrefixUsagePage;
import io.kintsugi.contract.catalog.PrefixUsageContract.UsagePosition;
import io.kintsugi.contract.catalog.PrefixUsageContract.UsageSums;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// REST endpoint that shows what fills a bucket. The caller reads the pages and keeps the largest
/// prefixes, so the node holds no state and stops working when the caller loses interest.
public final class PrefixUsageResource {
  private static final int PAGE_VERSIONS = 10_000;

  /// What policies see as `s3:max-keys`.
  private static final int LISTED_KEYS = 1_000;

  private static final int POSITION_NUMBERS = 7;

  private final RuntimeEnvironment env;
  private final TenantTaskQueue pages;

  public PrefixUsageResource(RuntimeEnvironment env) {
    this.env = env;
    pages = new TenantTaskQueue(env);
  }

  public List<RestRoute> routes() {
    return List.of(RestRoute.get("/api/v1/buckets/{name}/usage", this::measure));
  }

  /// Only administrators may list retained versions. How often data is shared tells about other
  /// keys, so it is left out unless the caller may list them all.
  private Future<RestResponse> measure(RestRequest request) {
    var access = request.access();
    var prefix = request.query(query -> query.textOrEmpty("prefix"));
    access.expectDecisions(4);
    listings(access, prefix).forEach(access::require);
    var bucket = ObjectResource.requireUserBucket(request);
    var measurement =
        request.query(query ->
            new MeasurePrefixes(
                bucket,
                prefix,
                parsePosition(query.text("after")),
                PAGE_VERSIONS,
                query.requiredInt("limit"),
                request.isFromAdministrator(),
                listings(access, "").allMatch(access::allows)));
    return pages
        .run(
            request.caller(),
            () -> env.bus().request(PrefixUsageContract.MEASURE_PREFIXES, measurement))
        .map(page -> RestResponse.data(toJson(page, measurement)));
  }

  /// The sums cover every key under the prefix, as a listing without a delimiter does.
  private static Stream<RequestedAction> listings(BucketAccess access, String prefix) {
    return Stream.of(S3Action.LIST_BUCKET, S3Action.LIST_BUCKET_VERSIONS)
        .map(action -> access.action(action, null, null).withListing(prefix, null, LISTED_KEYS));
  }

  private static JsonObject toJson(PrefixUsagePage page, MeasurePrefixes request) {
    return new JsonObject()
        .put("prefixes", page.largest().stream().map(each -> toJson(each, request)).toList())
        .put("unfinished", page.unfinished() == null ? null : toJson(page.unfinished(), request))
        .put("direct", toJson(page.direct(), request))
        .put("total", toJson(page.total(), request))
        .put("next", page.next() == null ? null : formatPosition(page.next()));
  }

  private static JsonObject toJson(PrefixUsage usage, MeasurePrefixes request) {
    return JsonObject.of("prefix", usage.prefix()).mergeIn(toJson(usage.sums(), request));
  }

  private static JsonObject toJson(UsageSums sums, MeasurePrefixes request) {
    return new JsonObject()
        .put("total_bytes", sums.totalBytes())
        .put("current_bytes", sums.currentBytes())
        .put("noncurrent_bytes", sums.noncurrentBytes())
        .put("retained_bytes", request.retained() ? Long.valueOf(sums.retainedBytes()) : null)
        .put("shared_bytes", request.dividesShared() ? Long.valueOf(sums.sharedBytes()) : null)
        .put("versions", sums.versions());
  }

  private static String formatPosition(UsagePosition position) {
    var sums = position.folder();
    var key =
        Base64.getUrlEncoder().withoutPadding().encodeToString(position.key().getBytes(UTF_8));
    return LongStream.of(
            position.rank(),
            position.seq(),
            sums.versions(),
            sums.currentBytes(),
            sums.noncurrentBytes(),
            sums.retainedBytes(),
            sums.sharedBytes())
        .mapToObj(Long::toString)
        .collect(Collectors.joining(".", "", "." + key));
  }

  private static @Nullable UsagePosition parsePosition(@Nullable String text) {
    if (text == null) {
      return null;
    }
    var parts = text.split("\\.", -1);
    if (parts.length != POSITION_NUMBERS + 1) {
      throw invalidPosition();
    }
    try {
      var numbers = Arrays.stream(parts, 1, POSITION_NUMBERS).mapToLong(Long::parseLong).toArray();
      return new UsagePosition(
          new String(Base64.getUrlDecoder().decode(parts[POSITION_NUMBERS]), UTF_8),
          Integer.parseInt(parts[0]),
          numbers[0],
          new UsageSums(numbers[1], numbers[2], numbers[3], numbers[4], numbers[5]));
    } catch (IllegalArgumentException _) {
      throw invalidPosition();
    }
  }

  private static KintsugiException invalidPosition() {
    return KintsugiException.invalid("after must be the next value of an earlier page");
  }
}
