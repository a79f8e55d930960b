package io.kintsugi.storage.origin.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.contract.origin.OriginGcContract.CopyRecords;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopied;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopy;
import io.kintsugi.contract.origin.OriginGcContract.RecordsCopied;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.shard.BadSectorDetector;
import io.kintsugi.storage.origin.shard.ShardHandle;
import io.kintsugi.storage.origin.verify.PackVerifier;
import io.kintsugi.storage.origin.verify.ShardFindingMapper;
import io.kintsugi.storage.origin.verify.ShardVerifier;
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
  private static final long MAX_BYTES = 4L << 20;

  private final ShardOrigin origin;
  private final CopyRecords request;
  private final IoStream stream;
  private final List<Copy> copies = new ArrayList<>();
  private final Function<WriteRecords, Future<List<RecordWritten>>> writer;

  /// The progress of one record.
  private static final class Copy {
    final ShardName name;
    final PackLocation location;
    final String footerSha256;
    byte[] bytes = new byte[0];
    @Nullable KintsugiException readFailure;
    @Nullable ShardFinding finding;
    @Nullable RecordWritten written;

    Copy(String pack, RecordCopy record) {
      name = ShardVerifier.parseName(record.name());
      location = new PackLocation(pack, record.offset(), record.sizeBytes());
      footerSha256 = record.footerSha256();
      ShardHandle.requireValidLocation(location);
    }

    ExpectedRecord expectedCopy() {
      var newLocation = requireNonNull(requireNonNull(written).packLocation());
      return new ExpectedRecord(
          name.path(), newLocation.offset(), newLocation.sizeBytes(), footerSha256);
    }

    boolean isIntact() {
      return finding != null && finding.status() == ShardStatus.HEALTHY;
    }
  }

  private PackRecordCopier(
      ShardOrigin origin,
      CopyRecords request,
      Function<WriteRecords, Future<List<RecordWritten>>> writer) {
    this.origin = origin;
    this.request = request;
    this.writer = writer;
    stream = origin.newStream(request.ioClass());
  }

  public static Future<RecordsCopied> copy(
      ShardOrigin origin, PackStore packs, CopyRecords request) {
    long bytes = 0;
    for (var record : request.records()) {
      bytes += record.sizeBytes();
    }
    if (bytes > MAX_BYTES) {
      throw KintsugiException.invalid("Cannot copy more than 4 MiB of records in one request");
    }
    if (packs.isOpen(request.pack())) {
      throw KintsugiException.invalid(
          "Cannot compact " + request.pack() + ": the pack is being written");
    }
    origin.requireWritableInReserve(request.incarnation(), bytes);
    var copier =
        new PackRecordCopier(
            origin, request, write -> packs.write(write).map(written -> written.records()));
    request.records().forEach(record -> copier.copies.add(new Copy(request.pack(), record)));
    return copier.run();
  }

  private Future<RecordsCopied> run() {
    return read()
        .compose(_ -> origin.env().compute(this::verify))
        .compose(_ -> write())
        .compose(_ -> readBack())
        .compose(_ -> origin.verifyOwnership())
        .map(markerVerified ->
            new RecordsCopied(
                copies.stream().map(PackRecordCopier::toResult).toList(), markerVerified));
  }

  private Future<?> read() {
    return stream
        .run(
            0,
            origin.checked(() -> origin.driver().openUncached(request.pack())),
            origin::closeAsync)
        .compose(pack -> {
          var done =
              origin.driver().canAppend() || copies.isEmpty()
                  ? SequentialFutures.forEach(copies, copy -> read(pack, copy))
                  : readAtOnce(pack);
          return done.onComplete(_ -> origin.closeAsync(pack));
        })
        .recover(cause -> {
          var failure = origin.recordFailure(IoOperationType.READ, cause);
          boolean missing = DriverErrorMapper.driverError(cause) instanceof DriverError.NotFound;
          if (!missing) {
            return Future.failedFuture(failure);
          }
          copies.forEach(copy -> copy.readFailure = failure);
          return Future.succeededFuture();
        });
  }

  /// Reads the range of all records with one request. Uploaded packs are small enough for that.
  private Future<Void> readAtOnce(StorageDriver.ReadHandle pack) {
    long from = copies.stream().mapToLong(copy -> copy.location.offset()).min().orElseThrow();
    long to =
        copies.stream()
            .mapToLong(copy -> copy.location.offset() + copy.location.sizeBytes())
            .max()
            .orElseThrow();
    return stream
        .read(to - from, () -> readRecord(pack, new PackLocation(request.pack(), from, to - from)))
        .map(range -> {
          for (var copy : copies) {
            long start = copy.location.offset() - from;
            copy.bytes =
                Arrays.copyOfRange(
                    range,
                    (int) Math.min(start, range.length),
                    (int) Math.min(start + copy.location.sizeBytes(), range.length));
          }
          return null;
        });
  }

  /// Reads records separately, so that a bad sector does not affect its neighbors.
  private Future<?> read(StorageDriver.ReadHandle pack, Copy copy) {
    return stream
        .read(copy.location.sizeBytes(), () -> readRecord(pack, copy.location))
        .onSuccess(bytes -> copy.bytes = bytes)
        .recover(cause ->
            BadSectorDetector.recordReadFailure(origin, copy.name, cause)
                .compose(failure -> {
                  copy.readFailure = failure;
                  return DriverErrorMapper.driverError(cause) == null
                      ? Future.failedFuture(failure)
                      : Future.succeededFuture();
                }));
  }

  private static byte[] readRecord(StorageDriver.ReadHandle pack, PackLocation location)
      throws DriverException {
    var bytes = new byte[Math.toIntExact(location.sizeBytes())];
    int read = pack.read(ByteBuffer.wrap(bytes), location.offset());
    return read == bytes.length ? bytes : Arrays.copyOf(bytes, Math.max(0, read));
  }

  private boolean verify() {
    for (var copy : copies) {
      if (copy.readFailure == null) {
        copy.finding = verifyRecord(copy);
      }
    }
    return true;
  }

  private ShardFinding verifyRecord(Copy copy) {
    var path = copy.name.path();
    long fileBytes = PackRecord.fileBytes(copy.bytes.length);
    var checker =
        new ShardChecker(
            ShardFindingMapper.checkerDepth(VerifyDepth.DEEP),
            ShardChecker.ExpectedShard.of(copy.name),
            origin.keys(),
            fileBytes);
    var headerArea = new byte[StripeLayout.FILE_HEADER_BYTES];
    for (var range = checker.nextRange(); range != null; range = checker.nextRange()) {
      if (range.offset() == 0) {
        int headerBytes = Math.min(copy.bytes.length, ShardHeader.BYTES);
        System.arraycopy(copy.bytes, 0, headerArea, 0, headerBytes);
        checker.accept(
            headerArea, 0, headerBytes == ShardHeader.BYTES ? headerArea.length : headerBytes);
      } else {
        int offset = (int) Math.min(PackRecord.toRecordOffset(range.offset()), copy.bytes.length);
        checker.accept(copy.bytes, offset, Math.min(range.length(), copy.bytes.length - offset));
      }
    }
    var report = checker.result();
    var layout = report.header();
    var finding =
        ShardFindingMapper.fromCheckResult(
            path, copy.location, fileBytes, report, layout, copy.bytes.length);
    return finding.status() == ShardStatus.HEALTHY
            && !copy.footerSha256.equals(report.footerSha256())
        ? ShardFindingMapper.footerMismatch(finding, copy.location, VerifyDepth.DEEP)
        : finding.comparedWith(copy.footerSha256, null);
  }

  private Future<?> write() {
    var intact = copies.stream().filter(Copy::isIntact).toList();
    if (intact.isEmpty()) {
      return Future.succeededFuture();
    }
    CrashPoint.COMPACT_READ.hit();
    var records =
        intact.stream()
            .map(copy -> new ShardRecord(copy.name.path(), InlineBytes.of(copy.bytes)))
            .toList();
    return writer
        .apply(new WriteRecords(request.incarnation(), records))
        .onSuccess(written -> {
          for (int i = 0; i < intact.size(); i++) {
            intact.get(i).written = written.get(i);
          }
          CrashPoint.COMPACT_COPIED.hit();
        });
  }

  /// Verifies the copies on disk before the catalog points to them and the originals are deleted.
  private Future<?> readBack() {
    var byPack = new LinkedHashMap<String, List<Copy>>();
    for (var copy : copies) {
      var location = copy.written == null ? null : copy.written.packLocation();
      if (location != null) {
        byPack.computeIfAbsent(location.pack(), _ -> new ArrayList<>()).add(copy);
      }
    }
    var verifications = new ArrayList<Future<?>>();
    byPack.forEach((pack, packCopies) -> verifications.add(readBack(pack, packCopies)));
    return Future.all(verifications);
  }

  private Future<?> readBack(String pack, List<Copy> packCopies) {
    var records = packCopies.stream().map(Copy::expectedCopy).toList();
    var verifyRequest =
        new VerifyRecords(pack, request.incarnation(), VerifyDepth.DEEP, null, false, records);
    return PackVerifier.verify(origin, verifyRequest)
        .onSuccess(response -> {
          var findingsByName = new HashMap<String, ShardFinding>();
          response.findings().forEach(finding -> findingsByName.put(finding.name(), finding));
          for (var copy : packCopies) {
            var finding = findingsByName.get(copy.name.path());
            if (finding != null) {
              var reason = "read-back failed: " + finding.status() + ", " + finding.detail();
              copy.written = new RecordWritten(null, FailureCode.UNAVAILABLE.name(), reason);
            }
          }
        });
  }

  private static RecordCopied toResult(Copy copy) {
    var readFailure = copy.readFailure;
    if (readFailure != null) {
      boolean missing = readFailure.is(FailureCode.NOT_FOUND);
      return new RecordCopied(
          null, missing ? ShardStatus.MISSING : ShardStatus.UNREACHABLE, false, readFailure.text());
    }
    var finding = copy.finding;
    var written = copy.written;
    if (finding == null || written == null) {
      return finding == null
          ? new RecordCopied(null, ShardStatus.UNKNOWN, false, "not verified")
          : new RecordCopied(null, finding.status(), finding.manifestOnly(), finding.detail());
    }
    return new RecordCopied(
        written.packLocation(),
        ShardStatus.HEALTHY,
        false,
        written.failureCode() == null
            ? null
            : written.failureCode() + ": " + written.failureMessage());
  }
}
