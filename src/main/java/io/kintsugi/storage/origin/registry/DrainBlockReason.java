package io.kintsugi.storage.origin.registry;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacle;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OutageContract.OutageReport;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Explains to the operator why a drain cannot finish, and which commands resolve that.
@Pure
final class DrainBlockReason {
  private static final String ADD_ORIGIN = "('kintsugi origins add ID local path=PATH')";

  private DrainBlockReason() {}

  /// Returns the explanations by origin id, omitting drains that can finish.
  static Map<String, String> describe(
      FindDrainObstacles request, DrainObstacles found, Policies policies) {
    var reasons = new HashMap<String, String>();
    for (var id : request.sourceOriginIds()) {
      var sentences = new ArrayList<>(describePool(id, request, found));
      if (policies.system().status() == RunState.STOPPED) {
        sentences.add("Healing is stopped: start it ('kintsugi system start').");
      }
      if (!policies.heal().autoHealEnabled()) {
        sentences.add(
            "Automatic healing is off: turn it on ('kintsugi policy heal --set auto_heal_enabled=true').");
      }
      if (!sentences.isEmpty()) {
        reasons.put(id, String.join(" ", sentences));
      }
    }
    return reasons;
  }

  /// Explains why the shards cannot leave a draining origin, or returns null if they are being
  /// copied, or rebuilt from the other origins.
  static @Nullable String describeSource(
      OriginDefinition definition, OriginState origin, OutageReport outages) {
    var id = origin.id();
    var outage = outages.origins().stream().filter(each -> each.originId().equals(id)).findFirst();
    if (outage.isPresent() && outage.get().state().isOut()) {
      return origin.owned() ? null : outages.message();
    }
    var rebuild =
        ", or mark it as lost to rebuild its shards ('kintsugi origins mark-lost %s')."
            .formatted(id);
    if (!definition.enabled()) {
      return "The origin is disabled: enable it ('kintsugi origins set %s enabled=true')%s"
          .formatted(id, rebuild);
    }
    if (!definition.readEnabled()) {
      return "Reading is disabled: enable it ('kintsugi origins set %s read_enabled=true')."
          .formatted(id);
    }
    // An origin that is only forced to be unhealthy can still be read.
    boolean unreadable = !origin.owned() || origin.consecutiveFailures() > 0;
    return unreadable && origin.health() == HealthStatus.UNHEALTHY
        ? "The origin cannot be read: bring it back" + rebuild
        : null;
  }

  /// Saturates, because an unlimited origin reports a huge value.
  static long availableBytes(List<CandidateOrigin> candidates) {
    return (long)
        candidates.stream()
            .filter(CandidateOrigin::writable)
            .mapToDouble(origin ->
                Objects.requireNonNullElse(origin.availableBytes(), Long.MAX_VALUE).doubleValue())
            .sum();
  }

  private static List<String> describePool(
      String originId, FindDrainObstacles request, DrainObstacles found) {
    int domains = request.writableDomains();
    if (domains == 0) {
      return List.of("No other origin is writable: enable one, or add one " + ADD_ORIGIN + ".");
    }
    var storageClass =
        request.candidates().stream()
            .filter(origin -> origin.originId().equals(originId))
            .map(CandidateOrigin::storageClass)
            .findFirst()
            .orElse(StorageClass.STANDARD);
    var inClass = request.inClass(storageClass);
    boolean hasBucketLayout =
        storageClass.equals(StorageClass.STANDARD) && inClass.writableDomains() > 0;
    var sentences = new ArrayList<String>();
    found.obstacles().stream()
        .filter(obstacle -> obstacle.originIds().contains(originId))
        .map(obstacle ->
            hasBucketLayout ? describeObstacle(obstacle, inClass) : describeClass(storageClass))
        .distinct()
        .forEach(sentences::add);
    long missingBytes = found.requiredBytes() - availableBytes(request.candidates());
    if (missingBytes > 0) {
      sentences.add(
          "The other origins lack at least %d MB: delete objects."
              .formatted(Math.ceilDiv(missingBytes, 1_000_000)));
    }
    if (!sentences.isEmpty()) {
      sentences.addFirst(
          "Origins left that can each take a shard: "
              + inClass.writableDomains()
              + " ('kintsugi origins').");
      sentences.add("Alternatively, enable or add origins " + ADD_ORIGIN + ".");
    }
    return sentences;
  }

  private static String describeClass(String storageClass) {
    return "The data stays in storage class %s, where too few of them have room: add an origin to the class, narrow its layout, or move its data to another class."
        .formatted(storageClass);
  }

  private static String describeObstacle(DrainObstacle obstacle, FindDrainObstacles request) {
    int domains = request.writableDomains();
    var bucket = obstacle.bucket();
    var layout = obstacle.layout();
    // Give up data shards before parity.
    int m = Math.min(layout.m(), domains - 1);
    int slots = PoolTopology.countSlots(request.candidates(), m);
    var fitting = new ErasureLayout(Math.clamp(slots - m, 1, layout.k()), m);
    var perNode = slots < domains ? ", at most %d per node, zone, disk or server".formatted(m) : "";
    boolean confirm = m < layout.m() || obstacle.kind() == DrainObstacle.Kind.STRATEGY;
    var setLayout =
        "kintsugi buckets set %s --layout %s%s"
            .formatted(bucket, fitting, confirm ? " --confirm-lower-protection" : "");
    var caveat = m < layout.m() ? ", which tolerates fewer losses" : "";
    return switch (obstacle.kind()) {
      case LAYOUT ->
          fitting.equals(layout)
              ? "Too few of them have room for bucket %s: delete objects.".formatted(bucket)
              : "Bucket %s (%s) needs %d%s: change its layout to %s ('%s')%s."
                  .formatted(bucket, layout, layout.shards(), perNode, fitting, setLayout, caveat);
      case OPEN_UPLOAD ->
          ("Open multipart uploads need more: complete or abort those in bucket %1$s"
                  + " ('aws s3api list-multipart-uploads --bucket %1$s').")
              .formatted(bucket);
      case REPLICA_COUNT ->
          ("Bucket %1$s needs more replicas: lower the pool's copies and its fewest healthy origins"
                  + " to at most %2$d ('kintsugi pool set replication_factor=%2$d min_healthy_backends=%2$d').")
              .formatted(bucket, domains);
      case STRATEGY ->
          "Erasure-coded objects in bucket %s need more: give it the layout %s and place its shards on each origin in turn ('%s --strategy RoundRobin')%s."
              .formatted(bucket, fitting, setLayout, caveat);
    };
  }
}
