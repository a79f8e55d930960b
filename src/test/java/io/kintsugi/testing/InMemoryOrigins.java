package io.kintsugi.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.Packs;
import io.kintsugi.contract.origin.OriginContract.PartitionSummary;
import io.kintsugi.contract.origin.OriginContract.Partitions;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginContract.ReadRecords;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.RecordsRead;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyPartition;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A fake origin service backed by in-memory disks.
public final class InMemoryOrigins {
  private static final int CHUNK_BYTES = 100_000;

  public record PartitionCheck(String originId, VerifyPartition request) {}

  public final Map<String, InMemoryDisk> disks = new TreeMap<>();

  public record PackCheck(String originId, VerifyRecords request) {}

  public final List<PackCheck> packChecks = new CopyOnWriteArrayList<>();

  /// The origin id of every pack listing.
  public final List<String> packLists = new CopyOnWriteArrayList<>();

  public final List<PlacementRequest> placementRequests = new CopyOnWriteArrayList<>();

  /// Origins excluded from placement.
  public final Set<String> draining = ConcurrentHashMap.newKeySet();

  /// The copy count that placement reports as required.
  public volatile @Nullable Integer minCopies;

  public volatile Consumer<PackCheck> beforePackCheck = _ -> {};

  public final List<PartitionCheck> partitionChecks = new CopyOnWriteArrayList<>();
  public final List<ReadShard> reads = new CopyOnWriteArrayList<>();
  public final List<WriteShard> writes = new CopyOnWriteArrayList<>();
  public final List<String> verified = new CopyOnWriteArrayList<>();

  /// Partitions and packs whose verification never completes. `partition@disk` affects one disk.
  public final Map<String, Boolean> hangingUnits = new ConcurrentHashMap<>();

  public volatile Consumer<PartitionCheck> beforePartitionCheck = _ -> {};

  /// Stands in for the time that a verification takes.
  public interface ReadDelay {
    Future<Void> read(String originId, @Nullable Long scanTaskId, boolean throttled, long bytes);
  }

  public volatile ReadDelay readDelay = (_, _, _, _) -> Future.succeededFuture();

  public InMemoryOrigins(int count) {
    for (int i = 0; i < count; i++) {
      var disk = new InMemoryDisk("disk-" + (char) ('a' + i));
      disks.put(disk.id, disk);
    }
  }

  public InMemoryDisk disk(String id) {
    var disk = disks.get(id);
    if (disk == null) {
      throw new AssertionError("no disk " + id);
    }
    return disk;
  }

  public List<String> ids() {
    return List.copyOf(disks.keySet());
  }

  /// Stores each shard at its catalog location.
  public void store(StoredSegment stored) {
    for (var location : stored.segment().locations()) {
      var disk = disk(location.originId());
      disk.files.put(stored.name(location.index()), stored.files().get(location.index()));
      if (location.packed() != null) {
        disk.records.put(stored.name(location.index()), location.packed());
      }
    }
  }

  public void register(RuntimeEnvironment env) {
    var bus = env.bus();
    bus.handle(
        OriginContract.LIST_ORIGINS,
        _ ->
            Future.succeededFuture(
                new Origins(disks.values().stream().map(InMemoryDisk::state).toList())));
    bus.handle(OriginContract.PLACE_SHARDS, this::place);
    for (var disk : disks.values()) {
      bus.handle(
          OriginContract.LIST_PARTITIONS.at(disk.id),
          _ ->
              ifUp(
                  disk,
                  () ->
                      Future.succeededFuture(
                          new Partitions(
                              disk.files.keySet().stream()
                                  .filter(name -> !disk.records.containsKey(name))
                                  .map(name -> name.split("/", -1)[1])
                                  .distinct()
                                  .toList()))));
      bus.handle(
          OriginContract.VERIFY_SHARD.at(disk.id),
          request ->
              ifUp(
                  disk,
                  () -> {
                    verified.add(request.depth() + " " + request.name());
                    var finding =
                        disk.verify(request.name(), request.packLocation(), request.depth());
                    return readDelay
                        .read(
                            disk.id, request.scanTaskId(), request.throttled(), finding.readBytes())
                        .map(finding);
                  }));
      bus.handle(
          OriginContract.VERIFY_PARTITION.at(disk.id),
          request -> ifUp(disk, () -> verifyPartition(env, disk, request)));
      bus.handle(
          OriginContract.READ_SHARD.at(disk.id),
          request -> ifUp(disk, () -> read(env, disk, request)));
      bus.handle(
          OriginContract.WRITE_SHARD.at(disk.id),
          request -> ifUp(disk, () -> write(env, disk, request)));
      bus.handle(OriginContract.LIST_PACKS.at(disk.id), _ -> ifUp(disk, () -> listPacks(disk)));
      bus.handle(
          OriginContract.VERIFY_RECORDS.at(disk.id),
          request -> ifUp(disk, () -> verifyRecords(disk, request)));
      bus.handle(
          OriginContract.WRITE_RECORDS.at(disk.id),
          request -> ifUp(disk, () -> write(disk, request)));
      bus.handle(
          OriginContract.READ_RECORDS.at(disk.id),
          request -> ifUp(disk, () -> read(disk, request)));
    }
  }

  private interface Work<T> {
    Future<T> run();
  }

  private static <T> Future<T> ifUp(InMemoryDisk disk, Work<T> work) {
    return disk.down
        ? Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, disk.id + " is down"))
        : work.run();
  }

  private Future<Placement> place(PlacementRequest request) {
    placementRequests.add(request);
    var candidates =
        disks.values().stream()
            .filter(disk -> !disk.down && !disk.full && disk.marker == MarkerState.OURS)
            .filter(disk -> !draining.contains(disk.id))
            .filter(disk -> !request.avoid().contains(disk.id))
            .filter(disk ->
                request.storageClass() == null || disk.storageClass.equals(request.storageClass()))
            .limit(request.count())
            .map(disk -> new OriginRef(disk.id, disk.incarnation))
            .toList();
    return Future.succeededFuture(
        new Placement(candidates, disks.size(), null, minCopies, null, null));
  }

  private Future<EmptyResponse> verifyPartition(
      RuntimeEnvironment env, InMemoryDisk disk, VerifyPartition request) {
    var check = new PartitionCheck(disk.id, request);
    partitionChecks.add(check);
    beforePartitionCheck.accept(check);
    if (hangingUnits.containsKey(request.partition())
        || hangingUnits.containsKey(request.partition() + "@" + disk.id)) {
      env.streams().connect(request.ticket());
      return Future.succeededFuture(new EmptyResponse());
    }
    var lines = Buffer.buffer();
    long names = 0;
    long readBytes = 0;
    for (String name : disk.files.keySet()) {
      if (!disk.records.containsKey(name)
          && !Objects.requireNonNullElse(request.skippedShards(), List.of()).contains(name)
          && name.startsWith(StoragePaths.partitionPath(request.partition()) + "/")) {
        var finding = disk.verify(name, request.depth());
        lines.appendString(JsonCodec.encodeToString(finding) + "\n");
        names++;
        readBytes += finding.readBytes();
      }
    }
    lines.appendString(
        JsonCodec.encodeToString(
                new PartitionSummary(true, !disk.markerUnverified, names, readBytes))
            + "\n");
    var sink = env.streams().connect(request.ticket());
    var context = Objects.requireNonNull(Vertx.currentContext());
    readDelay
        .read(disk.id, request.scanTaskId(), true, readBytes)
        .onComplete(_ -> context.runOnContext(_ -> send(lines, sink)));
    return Future.succeededFuture(new EmptyResponse());
  }

  private static void send(Buffer lines, ByteStreamSink sink) {
    for (int from = 0; from < lines.length(); from += CHUNK_BYTES) {
      sink.write(
          Buffer.buffer(
              lines.getString(from, Math.min(lines.length(), from + CHUNK_BYTES)).getBytes(UTF_8)));
    }
    sink.end();
  }

  private Future<Packs> listPacks(InMemoryDisk disk) {
    packLists.add(disk.id);
    var packs = new ArrayList<Pack>();
    disk.packs().forEach((name, bytes) -> packs.add(new Pack(name, bytes, false)));
    return Future.succeededFuture(new Packs(packs));
  }

  private Future<RecordFindings> verifyRecords(InMemoryDisk disk, VerifyRecords request) {
    var check = new PackCheck(disk.id, request);
    packChecks.add(check);
    beforePackCheck.accept(check);
    if (hangingUnits.containsKey(request.pack())) {
      return Promise.<RecordFindings>promise().future();
    }
    var findings = new ArrayList<ShardFinding>();
    long readBytes = 0;
    for (var record : request.records()) {
      var packed = new PackLocation(request.pack(), record.offset(), record.sizeBytes());
      var finding = disk.verify(record.name(), packed, request.depth());
      readBytes += finding.readBytes();
      if (finding.status() != ShardStatus.HEALTHY) {
        findings.add(finding);
      }
    }
    return readDelay
        .read(disk.id, request.scanTaskId(), request.throttled(), readBytes)
        .map(new RecordFindings(findings, !disk.markerUnverified, readBytes));
  }

  private Future<ShardOpened> read(RuntimeEnvironment env, InMemoryDisk disk, ReadShard request) {
    reads.add(request);
    if (disk.unreadable) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, disk.id + " is unreadable"));
    }
    var file = disk.files.get(request.name());
    if (file == null || !disk.contains(request.name(), request.packLocation())) {
      return Future.failedFuture(KintsugiException.of(FailureCode.NOT_FOUND, "no such shard"));
    }
    if (disk.hangOnRead.contains(request.name()) && request.lengthBytes() > CHUNK_BYTES) {
      env.streams().connect(request.ticket());
      return Future.succeededFuture(new ShardOpened(file.length));
    }
    if (request.offset() == StripeLayout.FILE_HEADER_BYTES
        && disk.corruptOnRead.remove(request.name())) {
      disk.flipBit(request.name(), file.length / 2);
      file = disk.bytes(request.name());
    }
    var sink = env.streams().connect(request.ticket());
    int end = (int) Math.min(file.length, request.offset() + request.lengthBytes());
    for (int from = (int) request.offset(); from < end; from += CHUNK_BYTES) {
      sink.write(Buffer.buffer().appendBytes(file, from, Math.min(CHUNK_BYTES, end - from)));
    }
    sink.end();
    return Future.succeededFuture(new ShardOpened(file.length));
  }

  private Future<ShardWritten> write(
      RuntimeEnvironment env, InMemoryDisk disk, WriteShard request) {
    writes.add(request);
    var source = env.streams().accept(request.body(), StreamTransport.SHARD_WINDOW_BYTES);
    if (disk.full) {
      var failure = KintsugiException.of(FailureCode.STORAGE_ERROR, disk.id + " is full");
      source.cancel(failure);
      return Future.failedFuture(failure);
    }
    if (disk.files.containsKey(request.name())) {
      var failure = KintsugiException.of(FailureCode.CONFLICT, "the name exists");
      source.cancel(failure);
      return Future.failedFuture(failure);
    }
    var written = Promise.<ShardWritten>promise();
    var bytes = Buffer.buffer();
    source.exceptionHandler(written::tryFail);
    source.endHandler(_ -> {
      var file = bytes.getBytes();
      if (disk.corruptsWrites) {
        file[file.length / 2] ^= 1;
      }
      disk.files.put(request.name(), file);
      written.tryComplete(new ShardWritten(file.length));
    });
    source.handler(bytes::appendBuffer);
    return written.future();
  }

  /// Stores pack records in the format of standalone files.
  private static Future<RecordsWritten> write(InMemoryDisk disk, WriteRecords request) {
    if (disk.full) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.STORAGE_ERROR, disk.id + " is full"));
    }
    var written = new ArrayList<RecordWritten>();
    for (var record : request.records()) {
      var bytes = new byte[record.bytes().sizeBytes()];
      record.bytes().view().get(bytes);
      var packed =
          new PackLocation(
              "packs/" + disk.incarnation + "-1", 4096L * disk.files.size(), bytes.length);
      int gap = StripeLayout.FILE_HEADER_BYTES - ShardHeader.BYTES;
      var file = new byte[bytes.length + gap];
      System.arraycopy(bytes, 0, file, 0, ShardHeader.BYTES);
      System.arraycopy(
          bytes,
          ShardHeader.BYTES,
          file,
          StripeLayout.FILE_HEADER_BYTES,
          bytes.length - ShardHeader.BYTES);
      if (disk.corruptsWrites) {
        file[file.length / 2] ^= 1;
      }
      disk.files.put(record.name(), file);
      disk.records.put(record.name(), packed);
      written.add(new RecordWritten(packed, null, null));
    }
    return Future.succeededFuture(new RecordsWritten(written));
  }

  private static Future<RecordsRead> read(InMemoryDisk disk, ReadRecords request) {
    var read = new ArrayList<InlineBytes>();
    for (var location : request.locations()) {
      var name =
          disk.records.entrySet().stream()
              .filter(record -> record.getValue().equals(location))
              .map(Map.Entry::getKey)
              .findFirst();
      var file = name.isEmpty() ? new byte[0] : disk.bytes(name.get());
      var record = new byte[name.isEmpty() ? 0 : (int) location.sizeBytes()];
      if (record.length > 0) {
        System.arraycopy(file, 0, record, 0, ShardHeader.BYTES);
        System.arraycopy(
            file,
            StripeLayout.FILE_HEADER_BYTES,
            record,
            ShardHeader.BYTES,
            record.length - ShardHeader.BYTES);
      }
      read.add(InlineBytes.of(record));
    }
    return Future.succeededFuture(new RecordsRead(read));
  }

  /// Returns the ids of the disks that hold the file.
  public List<String> holders(String name) {
    var holders = new ArrayList<String>();
    disks.values().stream()
        .filter(disk -> disk.files.containsKey(name))
        .forEach(disk -> holders.add(disk.id));
    return holders;
  }

  public long countChecks(String partition, VerifyDepth depth) {
    return partitionChecks.stream()
        .filter(check ->
            check.request().partition().equals(partition) && check.request().depth() == depth)
        .count();
  }
}
