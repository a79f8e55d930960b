package io.kintsugi.gateway.rest.resource.maintenance;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeHealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.JsonNumbers;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.VersionEtags;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// REST endpoints for the scan and heal policies. PUT changes only the fields it contains, and
/// accepts the body that GET returns.
public record PolicyResource(MessageBus bus) {
  private static final List<String> BUCKET_CLASS_FIELDS =
      List.of("critical_buckets", "important_buckets", "standard_buckets");
  private static final long MILLIS_PER_SECOND = 1_000;
  private static final String REBUILD_AFTER = "rebuild_after";
  private static final String MAX_VERIFICATION_AGE = "max_verification_age";
  private static final String NEVER = "never";
  private static final String AUTO = "auto";
  private static final String CONCURRENT_SCANNERS = "concurrent_scanners";
  private static final String THROTTLE_MBPS = "throttle_mbps";

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/admin/policy/scan", _ -> get().map(p -> toResponse(p.scan()))),
        RestRoute.put("/admin/policy/scan", this::putScan).withReader(body -> readScan(body, null)),
        RestRoute.get("/admin/policy/heal", _ -> get().map(p -> toResponse(p.heal()))),
        RestRoute.put("/admin/policy/heal", this::putHeal)
            .withReader(body -> readHeal(body, null)));
  }

  private Future<Policies> get() {
    return bus.request(RuntimeSettingsContract.GET_POLICIES, new GetPolicies());
  }

  private Future<RestResponse> putScan(RestRequest httpRequest) {
    var ifMatch = VersionEtags.ifMatch(httpRequest);
    var change = httpRequest.body(body -> readScan(body, ifMatch));
    return bus.request(RuntimeSettingsContract.CHANGE_SCAN_POLICY, change)
        .map(policies -> toResponse(policies.scan()));
  }

  private static ChangeScanPolicy readScan(JsonFieldReader body, @Nullable Long ifMatch) {
    return new ChangeScanPolicy(
        version(body, ifMatch),
        body.choice("default_scan_mode", ScanMode.class),
        duration(body, "default_scan_interval"),
        body.number("deep_scan_probability"),
        body.longValue("bandwidth_limit_mbps"),
        body.isKeyword(CONCURRENT_SCANNERS, AUTO)
            ? Integer.valueOf(RuntimeSettingsContract.AUTO)
            : body.intValue(CONCURRENT_SCANNERS),
        body.flag("skip_system_objects"),
        body.texts("priority_buckets"),
        body.texts("scan_windows"),
        readMaxAges(body),
        body.choice("schedule", ScanSchedule.class));
  }

  private static @Nullable Map<String, Long> readMaxAges(JsonFieldReader body) {
    var texts = body.textMap(MAX_VERIFICATION_AGE);
    var reader = body.object(MAX_VERIFICATION_AGE);
    if (texts == null || reader == null) {
      return null;
    }
    var ages = new TreeMap<String, Long>();
    for (var bucket : texts.keySet()) {
      var millis = reader.durationMillis(bucket, NEVER, ScanPolicy.NO_MAX_AGE);
      if (millis != null) {
        ages.put(bucket, millis);
      }
    }
    return ages;
  }

  private Future<RestResponse> putHeal(RestRequest httpRequest) {
    var ifMatch = VersionEtags.ifMatch(httpRequest);
    var change = httpRequest.body(body -> readHeal(body, ifMatch));
    return bus.request(RuntimeSettingsContract.CHANGE_HEAL_POLICY, change)
        .map(policies -> toResponse(policies.heal()));
  }

  private static ChangeHealPolicy readHeal(JsonFieldReader body, @Nullable Long ifMatch) {
    return new ChangeHealPolicy(
        version(body, ifMatch),
        body.intValue("max_concurrent_heals"),
        duration(body, "emergency_heal_timeout"),
        body.flag("auto_heal_enabled"),
        body.flag("heal_verification_required"),
        readPriorityMapping(body.object("priority_mapping")),
        rebuildAfter(body),
        body.isKeyword(THROTTLE_MBPS, AUTO)
            ? Long.valueOf(RuntimeSettingsContract.AUTO)
            : body.longValue(THROTTLE_MBPS),
        body.flag("restripe_paused"),
        body.flag("favor_repairs"));
  }

  /// Zero and `never` both disable the automatic rebuild.
  private static @Nullable Long rebuildAfter(JsonFieldReader body) {
    var millis = body.durationMillis(REBUILD_AFTER, NEVER, HealPolicy.NEVER);
    return mergeSecondsField(body, REBUILD_AFTER, millis);
  }

  /// A `version` field is equivalent to If-Match.
  static @Nullable Long version(JsonFieldReader body, @Nullable Long ifMatch) {
    var version = body.longValue("version");
    if (version != null && ifMatch != null && !version.equals(ifMatch)) {
      body.reject("version", "does not match If-Match");
    }
    return ifMatch == null ? version : ifMatch;
  }

  /// Reads `name` or `name_seconds` as milliseconds. If both are present, they must agree.
  private static @Nullable Long duration(JsonFieldReader body, String name) {
    return mergeSecondsField(body, name, body.durationMillis(name));
  }

  private static @Nullable Long mergeSecondsField(
      JsonFieldReader body, String name, @Nullable Long millis) {
    var seconds = body.number(name + "_seconds");
    if (seconds == null) {
      return millis;
    }
    long fromSeconds = Math.round(seconds * MILLIS_PER_SECOND);
    if (millis != null && millis != fromSeconds) {
      body.reject(name + "_seconds", "conflicts with " + name + "; specify only one");
    }
    return fromSeconds;
  }

  private static @Nullable Map<String, Priority> readPriorityMapping(
      @Nullable JsonFieldReader body) {
    if (body == null) {
      return null;
    }
    var mapping = new TreeMap<String, Priority>();
    for (var name : BUCKET_CLASS_FIELDS) {
      var label = body.text(name);
      if (label != null) {
        mapping.put(name, Priority.parse(label).orElseThrow());
      }
    }
    return mapping;
  }

  private static RestResponse toResponse(ScanPolicy policy) {
    long intervalMillis = policy.defaultScanIntervalMillis();
    var body =
        new JsonObject()
            .put("version", policy.version())
            .put("schedule", policy.schedule().label())
            .put("default_scan_mode", policy.defaultScanMode().toString())
            .put("default_scan_interval", DurationFormat.formatExact(intervalMillis))
            .put("default_scan_interval_seconds", JsonNumbers.seconds(intervalMillis))
            .put("deep_scan_probability", policy.deepScanProbability())
            .put("bandwidth_limit_mbps", policy.bandwidthLimitMbps())
            .put(CONCURRENT_SCANNERS, Objects.requireNonNullElse(policy.concurrentScanners(), AUTO))
            .put("skip_system_objects", policy.skipSystemObjects())
            .put("priority_buckets", new JsonArray(List.copyOf(policy.priorityBuckets())))
            .put("scan_windows", new JsonArray(policy.scanWindows()));
    var maxAges = new JsonObject();
    new TreeMap<>(policy.maxVerificationAgeMillis())
        .forEach((bucket, millis) -> maxAges.put(bucket, DurationFormat.formatExact(millis)));
    body.put(MAX_VERIFICATION_AGE, maxAges);
    return new RestResponse.Data(RestResponse.OK, body, VersionEtags.etag(policy.version()));
  }

  private static RestResponse toResponse(HealPolicy policy) {
    long timeoutMillis = policy.emergencyHealTimeoutMillis();
    var mapping = new JsonObject();
    for (var name : BUCKET_CLASS_FIELDS) {
      var priority = policy.priorityMapping().get(name);
      mapping.put(name, priority == null ? null : priority.label());
    }
    var body =
        new JsonObject()
            .put("version", policy.version())
            .put("max_concurrent_heals", policy.maxConcurrentHeals())
            .put(THROTTLE_MBPS, Objects.requireNonNullElse(policy.throttleMbps(), AUTO))
            .put("favor_repairs", policy.favorRepairs())
            .put("restripe_paused", policy.pausesRestripes())
            .put("emergency_heal_timeout", DurationFormat.formatExact(timeoutMillis))
            .put("emergency_heal_timeout_seconds", JsonNumbers.seconds(timeoutMillis))
            .put("auto_heal_enabled", policy.autoHealEnabled())
            .put("heal_verification_required", policy.healVerificationRequired())
            .put("priority_mapping", mapping);
    long rebuildMillis = policy.effectiveRebuildAfterMillis();
    boolean never = rebuildMillis == HealPolicy.NEVER;
    body.put(REBUILD_AFTER, never ? NEVER : DurationFormat.formatExact(rebuildMillis))
        .put(REBUILD_AFTER + "_seconds", never ? null : JsonNumbers.seconds(rebuildMillis));
    return new RestResponse.Data(RestResponse.OK, body, VersionEtags.etag(policy.version()));
  }
}
