package io.kintsugi.maintenance.heal.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.shard.ShardLocation;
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
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.maintenance.heal.throttle.HealThrottle;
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

  private final HealThrottle throttle;
  private final KeyRing keys;
  private final RuntimeEnvironment env;

  private record PendingRecord(PackRepairItem item, ShardLocation target, InlineBytes bytes) {}

  PackRepairTransfer(RuntimeEnvironment env, HealThrottle throttle, KeyRing keys) {
    this.throttle = throttle;
    this.keys = keys;
    this.env = env;
  }

  /// Reads the sources and returns the items whose copies were rebuilt and match the manifest.
  Future<List<PackRepairItem>> readAndRebuild(List<PackRepairItem> chunk) {
    var items = chunk.stream().filter(item -> !item.repair.isAborted()).toList();
    var byOrigin = new LinkedHashMap<String, List<PackRepairItem>>();
    for (var item : items) {
      byOrigin.computeIfAbsent(item.source.originId(), _ -> new ArrayList<>()).add(item);
    }
    var reads = new ArrayList<Future<Void>>();
    var bytes = new HashMap<PackRepairItem, byte[]>();
    byOrigin.forEach((origin, originItems) -> reads.add(read(origin, originItems, bytes)));
    return Future.all(reads).compose(_ -> env.compute(() -> rebuild(items, bytes)));
  }

  private Future<Void> read(
      String origin, List<PackRepairItem> items, Map<PackRepairItem, byte[]> recordsByItem) {
    var packLocations = items.stream().map(PackRepairItem::sourcePackLocation).toList();
    long totalBytes =
        packLocations.stream().mapToLong(packLocation -> packLocation.sizeBytes()).sum();
    var request =
        new ReadRecords(items.getFirst().source.incarnation(), packLocations, throttle.ioClass());
    return throttle
        .acquireRead(origin, totalBytes)
        .compose(_ -> env.bus().request(OriginContract.READ_RECORDS.at(origin), request))
        .otherwise(cause -> {
          LOG.info(
              "Failed to read pack records origin={} error={}",
              origin,
              KintsugiException.from(cause).text());
          return new RecordsRead(List.of());
        })
        .map(response -> {
          for (int i = 0; i < response.records().size(); i++) {
            recordsByItem.put(items.get(i), response.records().get(i).toByteArray());
          }
          return null;
        });
  }

  private List<PackRepairItem> rebuild(
      List<PackRepairItem> items, Map<PackRepairItem, byte[]> bytes) {
    var rebuilt = new ArrayList<PackRepairItem>();
    for (var item : items) {
      var record = bytes.get(item);
      var copies =
          record == null
              ? null
              : PackRepairPlan.rebuild(
                  item.segment, item.source.index(), record, item.damagedIndexes, keys);
      if (copies != null && PackRepairPlan.checksumsMatch(item.segment, copies)) {
        item.rebuiltRecords = copies;
        rebuilt.add(item);
      }
    }
    return rebuilt;
  }

  /// Writes the rebuilt copies and returns the items whose copies are all durable.
  Future<List<PackRepairItem>> write(List<PackRepairItem> items, Map<String, OriginState> origins) {
    var byOrigin = new LinkedHashMap<String, List<PendingRecord>>();
    for (var item : items) {
      if (item.repair.isAborted()) {
        continue;
      }
      for (var location : item.damagedLocations()) {
        var origin = requireNonNull(origins.get(location.originId()));
        var attempt = item.repair.claim().session().nextWriteId().toString();
        var target =
            new ShardLocation(
                location.index(), attempt, origin.id(), String.valueOf(origin.incarnation()), true);
        var bytes = InlineBytes.of(requireNonNull(item.rebuiltRecords.get(location.index())));
        byOrigin
            .computeIfAbsent(origin.id(), _ -> new ArrayList<>())
            .add(new PendingRecord(item, target, bytes));
      }
      item.rebuiltRecords = Map.of();
    }
    var writes = new ArrayList<Future<Void>>();
    byOrigin.forEach((origin, records) -> writes.add(write(origin, records)));
    return Future.all(writes)
        .map(_ ->
            items.stream()
                .filter(item -> item.written.size() == item.damagedIndexes.size())
                .toList());
  }

  private Future<Void> write(String origin, List<PendingRecord> pendingRecords) {
    var records = new ArrayList<ShardRecord>();
    long totalBytes = 0;
    for (var pending : pendingRecords) {
      var name = PackRepairVerifier.shardName(pending.item().segment, pending.target());
      records.add(new ShardRecord(name, pending.bytes()));
      totalBytes += pending.bytes().sizeBytes();
    }
    var request =
        new WriteRecords(
            pendingRecords.getFirst().target().incarnation(), records, throttle.ioClass());
    return throttle
        .acquire(origin, totalBytes)
        .compose(_ -> env.bus().request(OriginContract.WRITE_RECORDS.at(origin), request))
        .otherwise(cause -> {
          LOG.info(
              "Failed to write pack records origin={} error={}",
              origin,
              KintsugiException.from(cause).text());
          return new RecordsWritten(List.of());
        })
        .map(response -> {
          for (int i = 0; i < pendingRecords.size(); i++) {
            onRecordWritten(
                pendingRecords.get(i),
                i < response.records().size() ? response.records().get(i) : null);
          }
          return null;
        });
  }

  private void onRecordWritten(PendingRecord pending, @Nullable RecordWritten record) {
    var target = pending.target();
    if (record == null || record.failureCode() != null || record.packLocation() == null) {
      return;
    }
    pending.item().written.add(target.written(true, record.packLocation()));
  }
}
