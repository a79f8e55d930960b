package io.kintsugi.heal.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.kintsugi.heal.repair.RepairContext;
import io.kintsugi.heal.repair.ShardObservation;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Verifies the packed records of many segments with one request per pack.
final class PackRepairVerifier {
  private final RepairContext bench;

  PackRepairVerifier(RepairContext bench) {
    this.bench = bench;
  }

  record Wanted(Segment segment, ShardLocation location) {
    PackLocation packed() {
      return requireNonNull(location.packed());
    }

    /// Avoids hashing the entire segment.
    @Override
    public int hashCode() {
      return location.attemptId().hashCode() + location.index();
    }
  }

  private record Pack(String originId, String incarnation, String name) {}

  static String name(Segment segment, ShardLocation location) {
    return StoragePaths.shard(
        WriteId.parse(segment.writeId()), location.index(), WriteId.parse(location.attemptId()));
  }

  /// Returns an observation for every record. A record is UNREACHABLE if the request fails or the
  /// origin's marker cannot be verified. Never fails.
  Future<Map<Wanted, ShardObservation>> look(List<Wanted> wanted, Depth depth) {
    var packs = new LinkedHashMap<Pack, List<Wanted>>();
    for (var want : wanted) {
      var at = want.location();
      var pack = new Pack(at.originId(), at.incarnation(), want.packed().pack());
      packs.computeIfAbsent(pack, _ -> new ArrayList<>()).add(want);
    }
    var seen = new HashMap<Wanted, ShardObservation>();
    var looks = new ArrayList<Future<?>>();
    packs.forEach((pack, there) -> looks.add(look(pack, there, depth, seen)));
    return Future.join(looks).otherwiseEmpty().map(_ -> seen);
  }

  private Future<Void> look(
      Pack pack, List<Wanted> there, Depth depth, Map<Wanted, ShardObservation> into) {
    there.sort(Comparator.comparingLong(want -> want.packed().offset()));
    long bytes = there.stream().mapToLong(want -> want.packed().sizeBytes()).sum();
    var turn =
        depth == Depth.QUICK
            ? Future.<Void>succeededFuture()
            : bench.turns().take(pack.originId(), bytes);
    var records = there.stream().map(PackRepairVerifier::expected).toList();
    var request = new VerifyRecords(pack.name(), pack.incarnation(), depth, 0, records);
    return turn.compose(_ ->
            bench.env().bus().request(OriginContract.VERIFY_RECORDS.at(pack.originId()), request))
        .map(response -> {
          learn(there, response, depth, into);
          return null;
        })
        .otherwise(cause -> {
          unreachable(there, KintsugiException.from(cause).text(), into);
          return null;
        })
        .mapEmpty();
  }

  private static ExpectedRecord expected(Wanted want) {
    var packed = want.packed();
    return new ExpectedRecord(
        name(want.segment(), want.location()),
        packed.offset(),
        packed.sizeBytes(),
        want.segment().footerSha256());
  }

  /// The response lists only unhealthy records.
  private static void learn(
      List<Wanted> there,
      RecordFindings response,
      Depth depth,
      Map<Wanted, ShardObservation> into) {
    if (!response.markerVerified()) {
      unreachable(there, "origin marker could not be verified", into);
      return;
    }
    var findings = new HashMap<String, ShardFinding>();
    response.findings().forEach(finding -> findings.put(finding.name(), finding));
    for (var want : there) {
      var at = want.location();
      var finding = findings.get(name(want.segment(), at));
      into.put(
          want,
          finding == null
              ? ShardObservation.of(at, ShardStatus.HEALTHY, depth != Depth.QUICK, "")
              : ShardObservation.of(want.segment(), at, finding, depth));
    }
  }

  private static void unreachable(
      List<Wanted> there, String why, Map<Wanted, ShardObservation> into) {
    for (var want : there) {
      into.put(want, ShardObservation.of(want.location(), ShardStatus.UNREACHABLE, false, why));
    }
  }
}
