package io.kintsugi.origin.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.contract.origin.OriginGcContract.CopyRecords;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopied;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopy;
import io.kintsugi.contract.origin.OriginGcContract.RecordsCopied;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.PackRecord;
import io.kintsugi.format.ShardChecker;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.kintsugi.origin.shard.ShardHandle;
import io.kintsugi.origin.verify.PackVerifier;
import io.kintsugi.origin.verify.ShardFindingMapper;
import io.kintsugi.origin.verify.ShardVerifier;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Copies live records to the active pack during compaction. Each record is read once, bypassing
/// the page cache, and exactly the verified bytes are written. A copy counts only after it has been
/// read back.
public final class PackRecordCopier {
  private static final long BYTES_MAX = 4L << 20;

  private final ShardOrigin origin;
  private final CopyRecords request;
  private final List<Copy> copies = new ArrayList<>();
  private final Function<WriteRecords, Future<List<RecordWritten>>> writer;

  /// The progress of one record.
  private static final class Copy {
    final ShardName name;
    final PackLocation place;
    final String footerSha256;
    byte[] bytes = new byte[0];
    @Nullable KintsugiException unread;
    @Nullable ShardFinding finding;
    @Nullable RecordWritten written;

    Copy(String pack, RecordCopy record) {
      name = ShardVerifier.parse(record.name());
      place = new PackLocation(pack, record.offset(), record.sizeBytes());
      footerSha256 = record.footerSha256();
      ShardHandle.requirePlace(place);
    }

    ExpectedRecord expected() {
      var at = requireNonNull(requireNonNull(written).packed());
      return new ExpectedRecord(name.path(), at.offset(), at.sizeBytes(), footerSha256);
    }

    boolean isSound() {
      return finding != null && finding.evidence() == ShardStatus.HEALTHY;
    }
  }

  private PackRecordCopier(
      ShardOrigin origin,
      CopyRecords request,
      Function<WriteRecords, Future<List<RecordWritten>>> writer) {
    this.origin = origin;
    this.request = request;
    this.writer = writer;
  }

  public static Future<RecordsCopied> at(ShardOrigin origin, PackStore packs, CopyRecords request) {
    long bytes = 0;
    for (var record : request.records()) {
      bytes += record.sizeBytes();
    }
    if (bytes > BYTES_MAX) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "Cannot copy more than 4 MiB of records in one request");
    }
    if (packs.isOpen(request.pack())) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "Cannot compact " + request.pack() + ": the pack is being written");
    }
    origin.requireWritable(request.incarnation());
    var copying =
        new PackRecordCopier(
            origin, request, write -> packs.write(write).map(written -> written.records()));
    request.records().forEach(record -> copying.copies.add(new Copy(request.pack(), record)));
    return copying.run();
  }

  private Future<RecordsCopied> run() {
    return read()
        .compose(_ -> origin.env().compute(this::verify))
        .compose(_ -> write())
        .compose(_ -> readBack())
        .compose(_ -> origin.isStillOurs())
        .map(ours -> new RecordsCopied(copies.stream().map(PackRecordCopier::told).toList(), ours));
  }

  private Future<?> read() {
    return origin
        .open(() -> origin.driver().openUncached(request.pack()), origin::release)
        .compose(pack -> {
          Future<?> done = Future.succeededFuture();
          for (var copy : copies) {
            done = done.compose(_ -> read(pack, copy));
          }
          return done.onComplete(_ -> origin.release(pack));
        })
        .recover(cause -> {
          var failure = origin.fail(IoOperationType.READ, cause);
          boolean gone = DriverErrorMapper.fault(cause) instanceof DriverError.NotFound;
          if (!gone) {
            return Future.failedFuture(failure);
          }
          copies.forEach(copy -> copy.unread = failure);
          return Future.succeededFuture();
        });
  }

  /// Reads records separately, so that a bad sector does not affect its neighbors.
  private Future<?> read(StorageDriver.Reading pack, Copy copy) {
    return origin
        .run(() -> bytes(pack, copy.place))
        .onSuccess(bytes -> copy.bytes = bytes)
        .recover(cause -> {
          copy.unread = origin.fail(IoOperationType.READ, cause);
          return DriverErrorMapper.fault(cause) == null
              ? Future.failedFuture(copy.unread)
              : Future.succeededFuture();
        });
  }

  private static byte[] bytes(StorageDriver.Reading pack, PackLocation place)
      throws DriverException {
    var bytes = new byte[Math.toIntExact(place.sizeBytes())];
    int read = pack.read(ByteBuffer.wrap(bytes), place.offset());
    return read == bytes.length ? bytes : Arrays.copyOf(bytes, Math.max(0, read));
  }

  private boolean verify() {
    for (var copy : copies) {
      if (copy.unread == null) {
        copy.finding = finding(copy);
      }
    }
    return true;
  }

  private ShardFinding finding(Copy copy) {
    var path = copy.name.path();
    long fileBytes = PackRecord.fileBytes(copy.bytes.length);
    var checker =
        new ShardChecker(
            ShardFindingMapper.reading(Depth.FORENSIC),
            ShardChecker.Expected.of(copy.name),
            origin.keys(),
            fileBytes);
    var head = new byte[StripeLayout.FILE_HEADER_BYTES];
    for (var want = checker.next(); want != null; want = checker.next()) {
      if (want.offset() == 0) {
        int there = Math.min(copy.bytes.length, ShardHeader.BYTES);
        System.arraycopy(copy.bytes, 0, head, 0, there);
        checker.accept(head, 0, there == ShardHeader.BYTES ? head.length : there);
      } else {
        int from = (int) Math.min(PackRecord.offset(want.offset()), copy.bytes.length);
        checker.accept(copy.bytes, from, Math.min(want.length(), copy.bytes.length - from));
      }
    }
    var report = checker.report();
    var layout = report.header();
    var found =
        ShardFindingMapper.of(path, copy.place, fileBytes, report, layout, copy.bytes.length);
    return found.evidence() == ShardStatus.HEALTHY
            && !copy.footerSha256.equals(report.footerSha256())
        ? ShardFindingMapper.otherFooter(found, copy.place, Depth.FORENSIC)
        : found;
  }

  private Future<?> write() {
    var sound = copies.stream().filter(Copy::isSound).toList();
    if (sound.isEmpty()) {
      return Future.succeededFuture();
    }
    CrashPoint.COMPACT_READ.pass();
    var records =
        sound.stream()
            .map(copy -> new ShardRecord(copy.name.path(), InlineBytes.of(copy.bytes)))
            .toList();
    return writer
        .apply(new WriteRecords(request.incarnation(), records))
        .onSuccess(written -> {
          for (int i = 0; i < sound.size(); i++) {
            sound.get(i).written = written.get(i);
          }
          CrashPoint.COMPACT_COPIED.pass();
        });
  }

  /// Verifies the copies on disk before the catalog points to them and the originals are deleted.
  private Future<?> readBack() {
    var byPack = new LinkedHashMap<String, List<Copy>>();
    for (var copy : copies) {
      var place = copy.written == null ? null : copy.written.packed();
      if (place != null) {
        byPack.computeIfAbsent(place.pack(), _ -> new ArrayList<>()).add(copy);
      }
    }
    var looks = new ArrayList<Future<?>>();
    byPack.forEach((pack, there) -> looks.add(readBack(pack, there)));
    return Future.all(looks);
  }

  private Future<?> readBack(String pack, List<Copy> there) {
    var records = there.stream().map(Copy::expected).toList();
    var look = new VerifyRecords(pack, request.incarnation(), Depth.FORENSIC, 0, records);
    return PackVerifier.at(origin, look)
        .onSuccess(seen -> {
          var wrong = new HashMap<String, ShardFinding>();
          seen.findings().forEach(finding -> wrong.put(finding.name(), finding));
          for (var copy : there) {
            var finding = wrong.get(copy.name.path());
            if (finding != null) {
              var why = "read-back failed: " + finding.evidence() + ", " + finding.detail();
              copy.written = new RecordWritten(null, FailureCode.UNAVAILABLE.name(), why);
            }
          }
        });
  }

  private static RecordCopied told(Copy copy) {
    var unread = copy.unread;
    if (unread != null) {
      boolean gone = unread.is(FailureCode.NOT_FOUND);
      return new RecordCopied(
          null, gone ? ShardStatus.MISSING : ShardStatus.UNREACHABLE, false, unread.text());
    }
    var finding = copy.finding;
    var written = copy.written;
    if (finding == null || written == null) {
      return finding == null
          ? new RecordCopied(null, ShardStatus.UNKNOWN, false, "not verified")
          : new RecordCopied(null, finding.evidence(), finding.manifestOnly(), finding.detail());
    }
    return new RecordCopied(
        written.packed(),
        ShardStatus.HEALTHY,
        false,
        written.failedCode() == null ? null : written.failedCode() + ": " + written.failedText());
  }
}
