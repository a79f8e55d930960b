package io.kintsugi.rest.resource;

import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.PolicyContract.ChangeHealPolicy;
import io.kintsugi.contract.PolicyContract.ChangeScanPolicy;
import io.kintsugi.contract.PolicyContract.GetPolicies;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.PolicyContract.Policies;
import io.kintsugi.contract.PolicyContract.ScanPolicy;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.support.ApiEnumValues;
import io.kintsugi.rest.support.JsonNumbers;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.rest.support.VersionEtags;
import io.kintsugi.web.DurationFormat;
import io.kintsugi.web.JsonFieldReader;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// REST endpoints for the scan and heal policies. PUT changes only the fields it contains, and
/// accepts the body that GET returns.
public final class PolicyResource {
  private static final List<String> MAPPED =
      List.of("critical_buckets", "important_buckets", "standard_buckets");
  private static final long BANDWIDTH_MAX = 1_000_000;
  private static final long MILLIS_PER_SECOND = 1_000;
  private static final String REBUILD_AFTER = "rebuild_after";
  private static final String NEVER = "never";

  private final RuntimeEnvironment env;

  public PolicyResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/admin/policy/scan", asked -> get(asked).map(p -> reply(p.scan()))),
        RestRoute.put("/admin/policy/scan", this::putScan),
        RestRoute.get("/admin/policy/heal", asked -> get(asked).map(p -> reply(p.heal()))),
        RestRoute.put("/admin/policy/heal", this::putHeal));
  }

  private Future<Policies> get(RestRequest asked) {
    asked.nothing();
    return env.bus().request(PolicyContract.GET_POLICIES, new GetPolicies());
  }

  private Future<RestResponse> putScan(RestRequest asked) {
    var ifMatch = VersionEtags.ifMatch(asked);
    var change = asked.body(body -> readScan(body, ifMatch));
    return env.bus()
        .request(PolicyContract.CHANGE_SCAN_POLICY, change)
        .map(policies -> reply(policies.scan()));
  }

  private static ChangeScanPolicy readScan(JsonFieldReader body, @Nullable Long ifMatch) {
    return new ChangeScanPolicy(
        version(body, ifMatch),
        body.choice("default_scan_mode", ApiEnumValues.SCAN_MODES),
        duration(body, "default_scan_interval"),
        body.number("deep_scan_probability", 0, 1),
        body.whole("bandwidth_limit_mbps", 0, BANDWIDTH_MAX),
        body.wholeInt("concurrent_scanners", 1, Integer.MAX_VALUE),
        body.flag("skip_system_objects"),
        body.texts("priority_buckets"));
  }

  private Future<RestResponse> putHeal(RestRequest asked) {
    var ifMatch = VersionEtags.ifMatch(asked);
    var change = asked.body(body -> readHeal(body, ifMatch));
    return env.bus()
        .request(PolicyContract.CHANGE_HEAL_POLICY, change)
        .map(policies -> reply(policies.heal()));
  }

  private static ChangeHealPolicy readHeal(JsonFieldReader body, @Nullable Long ifMatch) {
    return new ChangeHealPolicy(
        version(body, ifMatch),
        body.wholeInt("max_concurrent_heals", 1, Integer.MAX_VALUE),
        duration(body, "emergency_heal_timeout"),
        body.flag("auto_heal_enabled"),
        body.flag("heal_verification_required"),
        mapping(body.object("priority_mapping")),
        rebuildAfter(body));
  }

  /// Zero and `never` both disable the automatic rebuild.
  private static @Nullable Long rebuildAfter(JsonFieldReader body) {
    var millis = body.durationMillis(REBUILD_AFTER, NEVER, HealPolicy.NEVER);
    return seconds(body, REBUILD_AFTER, millis);
  }

  /// A `version` field is equivalent to If-Match.
  private static @Nullable Long version(JsonFieldReader body, @Nullable Long ifMatch) {
    var version = body.whole("version", 1, Long.MAX_VALUE);
    if (version != null && ifMatch != null && !version.equals(ifMatch)) {
      body.refuse("version", "does not match If-Match");
    }
    return ifMatch == null ? version : ifMatch;
  }

  /// Reads `name` or `name_seconds` as milliseconds. If both are present, they must agree.
  private static @Nullable Long duration(JsonFieldReader body, String name) {
    return seconds(body, name, body.durationMillis(name));
  }

  private static @Nullable Long seconds(JsonFieldReader body, String name, @Nullable Long millis) {
    var seconds = body.number(name + "_seconds", 0, Long.MAX_VALUE / (double) MILLIS_PER_SECOND);
    if (seconds == null) {
      return millis;
    }
    long same = Math.round(seconds * MILLIS_PER_SECOND);
    if (millis != null && millis != same) {
      body.refuse(name + "_seconds", "conflicts with " + name + "; specify only one");
    }
    return same;
  }

  private static @Nullable Map<String, Priority> mapping(@Nullable JsonFieldReader body) {
    if (body == null) {
      return null;
    }
    var mapping = new TreeMap<String, Priority>();
    for (var name : MAPPED) {
      var priority = ApiEnumValues.priority(body, name);
      if (priority != null) {
        mapping.put(name, priority);
      }
    }
    return mapping;
  }

  private static RestResponse reply(ScanPolicy policy) {
    long intervalMillis = policy.defaultScanIntervalMillis();
    var body =
        new JsonObject()
            .put("version", policy.version())
            .put("default_scan_mode", policy.defaultScanMode())
            .put("default_scan_interval", DurationFormat.exact(intervalMillis))
            .put("default_scan_interval_seconds", JsonNumbers.seconds(intervalMillis))
            .put("deep_scan_probability", policy.deepScanProbability())
            .put("bandwidth_limit_mbps", policy.bandwidthLimitMbps())
            .put("concurrent_scanners", policy.concurrentScanners())
            .put("skip_system_objects", policy.skipSystemObjects())
            .put("priority_buckets", new JsonArray(List.copyOf(policy.priorityBuckets())));
    return new RestResponse.Data(RestResponse.OK, body, VersionEtags.etag(policy.version()));
  }

  private static RestResponse reply(HealPolicy policy) {
    long timeoutMillis = policy.emergencyHealTimeoutMillis();
    var mapping = new JsonObject();
    for (var name : MAPPED) {
      var priority = policy.priorityMapping().get(name);
      mapping.put(name, priority == null ? null : priority.label());
    }
    var body =
        new JsonObject()
            .put("version", policy.version())
            .put("max_concurrent_heals", policy.maxConcurrentHeals())
            .put("emergency_heal_timeout", DurationFormat.exact(timeoutMillis))
            .put("emergency_heal_timeout_seconds", JsonNumbers.seconds(timeoutMillis))
            .put("auto_heal_enabled", policy.autoHealEnabled())
            .put("heal_verification_required", policy.healVerificationRequired())
            .put("priority_mapping", mapping);
    long rebuildMillis = policy.rebuildAfter();
    boolean never = rebuildMillis == HealPolicy.NEVER;
    body.put(REBUILD_AFTER, never ? NEVER : DurationFormat.exact(rebuildMillis))
        .put(REBUILD_AFTER + "_seconds", never ? null : JsonNumbers.seconds(rebuildMillis));
    return new RestResponse.Data(RestResponse.OK, body, VersionEtags.etag(policy.version()));
  }
}
