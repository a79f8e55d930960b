package io.kintsugi.maintenance.heal.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.maintenance.heal.repair.ShardObservation;
import io.kintsugi.maintenance.heal.throttle.HealThrottle;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Verifies the packed records of many segments with one request per pack.
final class PackRepairVerifier {
  private final RuntimeEnvironment env;
  private final HealThrottle throttle;

  PackRepairVerifier(RuntimeEnvironment env, HealThrottle throttle) {
    this.env = env;
    this.throttle = throttle;
  }

  record RecordRef(Segment segment, ShardLocation location) {
    PackLocation packed() {
      return requireNonNull(location.packed());
    }

    /// Avoids hashing the entire segment.
    @Override
    public int hashCode() {
      return location.attemptId().hashCode() + location.index();
    }
  }

  private record PackKey(String originId, String incarnation, String name) {}

  static String shardName(Segment segment, ShardLocation location) {
    return StoragePaths.shardPath(segment.writeId(), location.index(), location.attemptId());
  }

  /// Returns an observation for every record. A record is UNREACHABLE if the request fails or the
  /// origin's marker cannot be verified. Never fails.
  Future<Map<RecordRef, ShardObservation>> verify(List<RecordRef> refs, VerifyDepth depth) {
    var packs = new LinkedHashMap<PackKey, List<RecordRef>>();
    for (var ref : refs) {
      var location = ref.location();
      var pack = new PackKey(location.originId(), location.incarnation(), ref.packed().pack());
      packs.computeIfAbsent(pack, _ -> new ArrayList<>()).add(ref);
    }
    var observations = new HashMap<RecordRef, ShardObservation>();
    var checks = new ArrayList<Future<?>>();
    packs.forEach(
        (pack, packRecords) -> checks.add(verifyPack(pack, packRecords, depth, observations)));
    return Future.join(checks).otherwiseEmpty().map(_ -> observations);
  }

  private Future<Void> verifyPack(
      PackKey pack,
      List<RecordRef> packRecords,
      VerifyDepth depth,
      Map<RecordRef, ShardObservation> observations) {
    packRecords.sort(Comparator.comparingLong(ref -> ref.packed().offset()));
    var records = packRecords.stream().map(PackRepairVerifier::toExpectedRecord).toList();
    var request =
        new VerifyRecords(
            pack.name(), pack.incarnation(), depth, null, !throttle.isExempt(), records);
    return env.bus()
        .request(OriginContract.VERIFY_RECORDS.at(pack.originId()), request)
        .map(response -> {
          recordFindings(packRecords, response, depth, observations);
          return null;
        })
        .otherwise(cause -> {
          markUnreachable(packRecords, KintsugiException.from(cause).text(), observations);
          return null;
        })
        .mapEmpty();
  }

  private static ExpectedRecord toExpectedRecord(RecordRef ref) {
    var packed = ref.packed();
    return new ExpectedRecord(
        shardName(ref.segment(), ref.location()),
        packed.offset(),
        packed.sizeBytes(),
        ref.segment().footerSha256());
  }

  /// The response lists only unhealthy records.
  private static void recordFindings(
      List<RecordRef> packRecords,
      RecordFindings response,
      VerifyDepth depth,
      Map<RecordRef, ShardObservation> observations) {
    if (!response.markerVerified()) {
      markUnreachable(packRecords, "origin marker could not be verified", observations);
      return;
    }
    var findings = new HashMap<String, ShardFinding>();
    response.findings().forEach(finding -> findings.put(finding.name(), finding));
    for (var ref : packRecords) {
      var location = ref.location();
      var finding = findings.get(shardName(ref.segment(), location));
      observations.put(
          ref,
          finding == null
              ? ShardObservation.of(location, ShardStatus.HEALTHY, depth != VerifyDepth.QUICK, "")
              : ShardObservation.of(ref.segment(), location, finding, depth));
    }
  }

  private static void markUnreachable(
      List<RecordRef> packRecords, String reason, Map<RecordRef, ShardObservation> observations) {
    for (var ref : packRecords) {
      observations.put(
          ref, ShardObservation.of(ref.location(), ShardStatus.UNREACHABLE, false, reason));
    }
  }
}
