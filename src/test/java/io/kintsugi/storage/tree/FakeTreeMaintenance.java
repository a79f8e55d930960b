package io.kintsugi.storage.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncOutcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncProgress;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncResult;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.VerificationList;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptionFound;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaRepaired;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/// Fakes the catalog's verification calls and the origins' file synchronization.
public final class FakeTreeMaintenance {
  final Map<String, Verification> verifications = new ConcurrentHashMap<>();
  public final List<SyncFile> syncRequests = new CopyOnWriteArrayList<>();
  public final List<CorruptionFound> corruptionEvents = new CopyOnWriteArrayList<>();
  public final List<ReplicaRepaired> repairEvents = new CopyOnWriteArrayList<>();

  public final Map<String, KintsugiException> failuresByPath = new ConcurrentHashMap<>();

  /// Synchronization blocks until this future completes.
  public volatile Future<Void> syncGate = Future.succeededFuture();

  /// If set, written instead of the donor's content.
  volatile @Nullable String wrongContent;

  private final RuntimeEnvironment env;
  private final FakeFileOrigins files;

  FakeTreeMaintenance(RuntimeEnvironment env, FakeFileOrigins files) {
    this.env = env;
    this.files = files;
    var bus = env.bus();
    bus.handle(
        CatalogTreeVerificationContract.SAVE_VERIFICATION,
        request -> {
          verifications.put(request.verification().bucket(), request.verification());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogTreeVerificationContract.LOAD_VERIFICATIONS,
        _ -> Future.succeededFuture(new VerificationList(List.copyOf(verifications.values()))));
    bus.handle(
        CatalogTreeVerificationContract.LIST_CORRUPT_FILES,
        request -> {
          var after = request.afterOriginId() + "\0" + request.afterPath();
          var failure = files.catalogReadFailure;
          return failure != null
              ? Future.failedFuture(failure)
              : Future.succeededFuture(
                  new FileRecords(
                      files.records.values().stream()
                          .filter(r -> r.corruptSha256() != null)
                          .filter(
                              r -> request.afterOriginId() == null || id(r).compareTo(after) > 0)
                          .sorted(Comparator.comparing(FakeTreeMaintenance::id))
                          .limit(request.max())
                          .toList()));
        });
    bus.handle(
        CatalogTreeVerificationContract.SAVE_EXPECTED_CHECKSUM,
        request -> Future.succeededFuture(expect(request)));
    bus.handle(
        CatalogTreeVerificationContract.CONFIRM_CORRUPTION,
        seen -> {
          var record =
              new FileRecord(
                  seen.originId(),
                  seen.path(),
                  seen.fingerprint(),
                  seen.sha256(),
                  seen.verified(),
                  seen.corruptSha256());
          files.records.put(new FileName(seen.originId(), seen.path()), record);
          return Future.succeededFuture(record);
        });
    bus.subscribe(TreeMaintenanceContract.CORRUPTION_FOUND, corruptionEvents::add);
    bus.subscribe(TreeMaintenanceContract.REPLICA_REPAIRED, repairEvents::add);
  }

  private static String id(FileRecord record) {
    return record.originId() + "\0" + record.path();
  }

  private FileRecord expect(SaveFileRecord request) {
    var record =
        new FileRecord(
            request.originId(),
            request.path(),
            request.fingerprint(),
            request.sha256(),
            Instant.EPOCH,
            null);
    files.records.put(new FileName(request.originId(), request.path()), record);
    return record;
  }

  void addOrigin(String id) {
    env.bus()
        .handle(
            OriginFileSyncContract.SYNC_FILE.at(id),
            request -> syncGate.compose(_ -> sync(id, request)));
  }

  private Future<EmptyResponse> sync(String id, SyncFile request) {
    syncRequests.add(request);
    var failure = failuresByPath.get(request.path());
    if (failure != null) {
      return Future.failedFuture(failure);
    }
    var origin = files.origin(id);
    var existing = origin.files.get(request.path());
    var expected = Objects.requireNonNull(request.expectedTarget());
    if (!Objects.equals(existing == null ? null : existing.fingerprint(), expected.fingerprint())) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, "it was changed", "what", "file-changed"));
    }
    var from = Objects.requireNonNull(request.sourcePath());
    var donor = Objects.requireNonNull(files.origin(request.sourceOriginId()).files.get(from));
    var override = wrongContent;
    origin.put(
        request.path(),
        override == null
            ? donor.bytes()
            : override.getBytes(java.nio.charset.StandardCharsets.UTF_8),
        env.clock().instant());
    var sink = env.streams().connect(request.ticket());
    long size = donor.content().length();
    var result =
        new SyncResult(
            SyncOutcome.PIECED,
            null,
            size,
            1,
            size,
            size,
            1,
            size - 1,
            1,
            true,
            0,
            false,
            false,
            expected.quarantine() ? "kept" : null,
            Objects.requireNonNull(origin.files.get(request.path())).fingerprint());
    sink.write(
        Buffer.buffer(
            JsonCodec.encodeToString(new SyncProgress("done", size, size, result)) + "\n"));
    sink.end();
    return Future.succeededFuture(new EmptyResponse());
  }
}
