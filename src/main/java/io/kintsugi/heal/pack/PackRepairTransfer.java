package io.kintsugi.heal.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ReadRecords;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.RecordsRead;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.heal.repair.RepairContext;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads and writes the records of a [PackRepairBatch], using one request and one flush per origin.
final class PackRepairTransfer {
  private static final Logger LOG = LoggerFactory.getLogger(PackRepairTransfer.class);

  private final RepairContext bench;
  private final RuntimeEnvironment env;

  private record Outgoing(PackRepairItem item, ShardLocation to, InlineBytes bytes) {}

  PackRepairTransfer(RepairContext bench) {
    this.bench = bench;
    env = bench.env();
  }

  /// Reads the sources and returns the items whose copies could be rebuilt.
  ///
  /// @param verifyChecksums false if the caller verifies the copies by reading them back
  Future<List<PackRepairItem>> read(List<PackRepairItem> piece, boolean summed) {
    var items = piece.stream().filter(item -> !item.repair.isBrokenOff()).toList();
    var byOrigin = new LinkedHashMap<String, List<PackRepairItem>>();
    for (var item : items) {
      byOrigin.computeIfAbsent(item.source.originId(), _ -> new ArrayList<>()).add(item);
    }
    var reads = new ArrayList<Future<Void>>();
    var bytes = new HashMap<PackRepairItem, byte[]>();
    byOrigin.forEach((origin, there) -> reads.add(read(origin, there, bytes)));
    return Future.all(reads).compose(_ -> env.compute(() -> build(items, bytes, summed)));
  }

  private Future<Void> read(
      String origin, List<PackRepairItem> items, Map<PackRepairItem, byte[]> into) {
    var places = items.stream().map(PackRepairItem::place).toList();
    long sum = places.stream().mapToLong(place -> place.sizeBytes()).sum();
    var request = new ReadRecords(items.getFirst().source.incarnation(), places);
    return bench
        .turns()
        .take(origin, sum)
        .compose(_ -> env.bus().request(OriginContract.READ_RECORDS.at(origin), request))
        .otherwise(cause -> {
          LOG.info("Failed to read pack records origin={} error={}", origin, KintsugiException.from(cause).text());
          return new RecordsRead(List.of());
        })
        .map(response -> {
          for (int i = 0; i < response.records().size(); i++) {
            var record = new byte[response.records().get(i).sizeBytes()];
            response.records().get(i).view().get(record);
            into.put(items.get(i), record);
          }
          return null;
        });
  }

  private List<PackRepairItem> build(
      List<PackRepairItem> items, Map<PackRepairItem, byte[]> bytes, boolean summed) {
    var built = new ArrayList<PackRepairItem>();
    for (var item : items) {
      var record = bytes.get(item);
      var copies =
          record == null
              ? null
              : PackRepairPlan.rebuild(
                  item.segment, item.source.index(), record, item.lost, bench.keys());
      if (copies != null && (!summed || PackRepairPlan.sums(item.segment, copies))) {
        item.built = copies;
        built.add(item);
      }
    }
    return built;
  }

  /// Writes the rebuilt copies and returns the items whose copies are all durable.
  Future<List<PackRepairItem>> write(List<PackRepairItem> items, Map<String, OriginState> origins) {
    var byOrigin = new LinkedHashMap<String, List<Outgoing>>();
    for (var item : items) {
      if (item.repair.isBrokenOff()) {
        continue;
      }
      for (var at : item.lostPlaces()) {
        var origin = requireNonNull(origins.get(at.originId()));
        var attempt = bench.session().nextAttempt(item.repair.claim().owner());
        var to =
            new ShardLocation(
                at.index(), attempt, origin.id(), String.valueOf(origin.incarnation()), true);
        var bytes = InlineBytes.of(requireNonNull(item.built.get(at.index())));
        byOrigin
            .computeIfAbsent(origin.id(), _ -> new ArrayList<>())
            .add(new Outgoing(item, to, bytes));
      }
      item.built = Map.of();
    }
    var writes = new ArrayList<Future<Void>>();
    byOrigin.forEach((origin, records) -> writes.add(write(origin, records)));
    return Future.all(writes)
        .map(_ -> items.stream().filter(item -> item.written.size() == item.lost.size()).toList());
  }

  private Future<Void> write(String origin, List<Outgoing> outgoing) {
    var records = new ArrayList<ShardRecord>();
    long sum = 0;
    for (var out : outgoing) {
      var name = PackRepairVerifier.name(out.item().segment, out.to());
      records.add(new ShardRecord(name, out.bytes()));
      sum += out.bytes().sizeBytes();
    }
    var request = new WriteRecords(outgoing.getFirst().to().incarnation(), records);
    return bench
        .turns()
        .take(origin, sum)
        .compose(_ -> env.bus().request(OriginContract.WRITE_RECORDS.at(origin), request))
        .otherwise(cause -> {
          LOG.info(
              "Failed to write pack records origin={} error={}", origin, KintsugiException.from(cause).text());
          return new RecordsWritten(List.of());
        })
        .map(response -> {
          for (int i = 0; i < outgoing.size(); i++) {
            written(
                outgoing.get(i), i < response.records().size() ? response.records().get(i) : null);
          }
          return null;
        });
  }

  private void written(Outgoing out, @Nullable RecordWritten record) {
    var to = out.to();
    if (record == null || record.failedCode() != null || record.packed() == null) {
      bench.session().release(to.attemptId());
      return;
    }
    out.item()
        .written
        .add(
            new ShardLocation(
                to.index(),
                to.attemptId(),
                to.originId(),
                to.incarnation(),
                true,
                record.packed()));
  }
}
