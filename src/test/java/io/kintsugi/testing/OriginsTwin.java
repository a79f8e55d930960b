package io.kintsugi.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ExtentEnd;
import io.kintsugi.contract.origin.OriginContract.Leaves;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.Packs;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.ReadRecords;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.RecordsRead;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.VerifyExtent;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StripeLayout;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A fake origin service backed by in-memory disks.
public final class OriginsTwin {
  private static final int PIECE_BYTES = 100_000;

  public record Look(String originId, VerifyExtent request) {}

  public final Map<String, Disk> disks = new TreeMap<>();

  public record PackLook(String originId, VerifyRecords request) {}

  public final List<PackLook> packLooks = new CopyOnWriteArrayList<>();

  /// The origin id of every pack listing.
  public final List<String> packLists = new CopyOnWriteArrayList<>();

  public final List<Place> placed = new CopyOnWriteArrayList<>();

  /// Origins excluded from placement.
  public final Set<String> draining = ConcurrentHashMap.newKeySet();

  /// The copy count that placement reports as required.
  public volatile @Nullable Integer enough;

  public volatile Consumer<PackLook> beforePackLook = _ -> {};

  public final List<Look> looks = new CopyOnWriteArrayList<>();
  public final List<String> verified = new CopyOnWriteArrayList<>();

  /// Partitions and packs whose verification never completes.
  public final Map<String, Boolean> stuckLeaves = new ConcurrentHashMap<>();

  public volatile Consumer<Look> beforeLook = _ -> {};

  public OriginsTwin(int count) {
    for (int i = 0; i < count; i++) {
      var disk = new Disk("disk-" + (char) ('a' + i));
      disks.put(disk.id, disk);
    }
  }

  public Disk disk(String id) {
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
  public void keep(StoredSegment stored) {
    for (var location : stored.segment().locations()) {
      var disk = disk(location.originId());
      disk.files.put(stored.name(location.index()), stored.files().get(location.index()));
      if (location.packed() != null) {
        disk.records.put(stored.name(location.index()), location.packed());
      }
    }
  }

  public void answer(RuntimeEnvironment env) {
    var bus = env.bus();
    bus.handle(
        OriginContract.LIST_ORIGINS,
        _ ->
            Future.succeededFuture(new Origins(disks.values().stream().map(Disk::state).toList())));
    bus.handle(OriginContract.PLACE, this::place);
    for (var disk : disks.values()) {
      bus.handle(
          OriginContract.LIST_LEAVES.at(disk.id),
          _ ->
              up(
                  disk,
                  () ->
                      Future.succeededFuture(
                          new Leaves(
                              disk.files.keySet().stream()
                                  .filter(name -> !disk.records.containsKey(name))
                                  .map(name -> name.split("/", -1)[1])
                                  .distinct()
                                  .toList()))));
      bus.handle(
          OriginContract.VERIFY_SHARD.at(disk.id),
          q ->
              up(
                  disk,
                  () -> {
                    verified.add(q.depth() + " " + q.name());
                    return Future.succeededFuture(disk.look(q.name(), q.packed(), q.depth()));
                  }));
      bus.handle(
          OriginContract.VERIFY_EXTENT.at(disk.id), q -> up(disk, () -> extent(env, disk, q)));
      bus.handle(OriginContract.READ_SHARD.at(disk.id), q -> up(disk, () -> read(env, disk, q)));
      bus.handle(OriginContract.WRITE_SHARD.at(disk.id), q -> up(disk, () -> write(env, disk, q)));
      bus.handle(OriginContract.LIST_PACKS.at(disk.id), _ -> up(disk, () -> packs(disk)));
      bus.handle(OriginContract.VERIFY_RECORDS.at(disk.id), q -> up(disk, () -> records(disk, q)));
      bus.handle(OriginContract.WRITE_RECORDS.at(disk.id), q -> up(disk, () -> write(disk, q)));
      bus.handle(OriginContract.READ_RECORDS.at(disk.id), q -> up(disk, () -> read(disk, q)));
    }
  }

  private interface Work<T> {
    Future<T> run();
  }

  private static <T> Future<T> up(Disk disk, Work<T> work) {
    return disk.down
        ? Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, disk.id + " is down"))
        : work.run();
  }

  private Future<Placement> place(Place wanted) {
    placed.add(wanted);
    var fit =
        disks.values().stream()
            .filter(disk -> !disk.down && !disk.full && disk.marker.equals("ours"))
            .filter(disk -> !draining.contains(disk.id))
            .filter(disk -> !wanted.avoid().contains(disk.id))
            .limit(wanted.count())
            .map(disk -> new OriginRef(disk.id, disk.incarnation))
            .toList();
    return Future.succeededFuture(new Placement(fit, disks.size(), null, enough));
  }

  private Future<EmptyResponse> extent(RuntimeEnvironment env, Disk disk, VerifyExtent request) {
    var look = new Look(disk.id, request);
    looks.add(look);
    beforeLook.accept(look);
    if (stuckLeaves.containsKey(request.leaf())) {
      env.streams().connect(request.into());
      return Future.succeededFuture(new EmptyResponse());
    }
    var lines = Buffer.buffer();
    long names = 0;
    long readBytes = 0;
    for (String name : disk.files.keySet()) {
      if (!disk.records.containsKey(name)
          && name.startsWith(StoragePaths.leafPath(request.leaf()) + "/")) {
        var finding = disk.look(name, request.depth());
        lines.appendString(JsonCodec.text(finding) + "\n");
        names++;
        readBytes += finding.readBytes();
      }
    }
    lines.appendString(JsonCodec.text(new ExtentEnd(true, !disk.strange, names, readBytes)) + "\n");
    var sink = env.streams().connect(request.into());
    for (int from = 0; from < lines.length(); from += PIECE_BYTES) {
      sink.write(
          Buffer.buffer(
              lines.getString(from, Math.min(lines.length(), from + PIECE_BYTES)).getBytes(UTF_8)));
    }
    sink.end();
    return Future.succeededFuture(new EmptyResponse());
  }

  private Future<Packs> packs(Disk disk) {
    packLists.add(disk.id);
    var packs = new ArrayList<Pack>();
    disk.packs().forEach((name, bytes) -> packs.add(new Pack(name, bytes, false)));
    return Future.succeededFuture(new Packs(packs));
  }

  private Future<RecordFindings> records(Disk disk, VerifyRecords request) {
    var look = new PackLook(disk.id, request);
    packLooks.add(look);
    beforePackLook.accept(look);
    if (stuckLeaves.containsKey(request.pack())) {
      return Promise.<RecordFindings>promise().future();
    }
    var findings = new ArrayList<ShardFinding>();
    long readBytes = 0;
    for (var record : request.records()) {
      var packed = new PackLocation(request.pack(), record.offset(), record.sizeBytes());
      var finding = disk.look(record.name(), packed, request.depth());
      readBytes += finding.readBytes();
      if (finding.evidence() != ShardStatus.HEALTHY) {
        findings.add(finding);
      }
    }
    return Future.succeededFuture(new RecordFindings(findings, !disk.strange, readBytes));
  }

  private static Future<ShardOpened> read(RuntimeEnvironment env, Disk disk, ReadShard request) {
    if (disk.unreadable) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, disk.id + " is unreadable"));
    }
    var file = disk.files.get(request.name());
    if (file == null || !disk.isThere(request.name(), request.packed())) {
      return Future.failedFuture(KintsugiException.of(FailureCode.NOT_FOUND, "no such shard"));
    }
    if (disk.hangOnRead.contains(request.name()) && request.lengthBytes() > PIECE_BYTES) {
      env.streams().connect(request.into());
      return Future.succeededFuture(new ShardOpened(file.length));
    }
    if (request.offset() == StripeLayout.FILE_HEADER_BYTES
        && disk.rotOnRead.remove(request.name())) {
      disk.flip(request.name(), file.length / 2);
      file = disk.bytes(request.name());
    }
    var sink = env.streams().connect(request.into());
    int end = (int) Math.min(file.length, request.offset() + request.lengthBytes());
    for (int from = (int) request.offset(); from < end; from += PIECE_BYTES) {
      sink.write(Buffer.buffer().appendBytes(file, from, Math.min(PIECE_BYTES, end - from)));
    }
    sink.end();
    return Future.succeededFuture(new ShardOpened(file.length));
  }

  private static Future<ShardWritten> write(RuntimeEnvironment env, Disk disk, WriteShard request) {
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
      if (disk.scribbles) {
        file[file.length / 2] ^= 1;
      }
      disk.files.put(request.name(), file);
      written.tryComplete(new ShardWritten(file.length));
    });
    source.handler(bytes::appendBuffer);
    return written.future();
  }

  /// Stores pack records in the format of standalone files.
  private static Future<RecordsWritten> write(Disk disk, WriteRecords request) {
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
      if (disk.scribbles) {
        file[file.length / 2] ^= 1;
      }
      disk.files.put(record.name(), file);
      disk.records.put(record.name(), packed);
      written.add(new RecordWritten(packed, null, null));
    }
    return Future.succeededFuture(new RecordsWritten(written));
  }

  private static Future<RecordsRead> read(Disk disk, ReadRecords request) {
    var read = new ArrayList<InlineBytes>();
    for (var place : request.places()) {
      var name =
          disk.records.entrySet().stream()
              .filter(record -> record.getValue().equals(place))
              .map(Map.Entry::getKey)
              .findFirst();
      var file = name.isEmpty() ? new byte[0] : disk.bytes(name.get());
      var record = new byte[name.isEmpty() ? 0 : (int) place.sizeBytes()];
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

  public long looksAt(String leaf, Depth depth) {
    return looks.stream()
        .filter(look -> look.request().leaf().equals(leaf) && look.request().depth() == depth)
        .count();
  }
}
