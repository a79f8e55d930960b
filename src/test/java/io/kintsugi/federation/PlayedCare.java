package io.kintsugi.federation;

import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.CopyMended;
import io.kintsugi.contract.TreeMaintenanceContract.RotFound;
import io.kintsugi.contract.TreeMaintenanceContract.Verification;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract.Verifications;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.FileRefreshed;
import io.kintsugi.contract.origin.OriginFileSyncContract.Outcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshLine;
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
public final class PlayedCare {
  final Map<String, Verification> verifications = new ConcurrentHashMap<>();
  public final List<RefreshFile> refreshes = new CopyOnWriteArrayList<>();
  public final List<RotFound> rots = new CopyOnWriteArrayList<>();
  public final List<CopyMended> mended = new CopyOnWriteArrayList<>();

  public final Map<String, KintsugiException> refused = new ConcurrentHashMap<>();

  /// Synchronization blocks until this future completes.
  public volatile Future<Void> bringing = Future.succeededFuture();

  /// If set, written instead of the donor's content.
  volatile @Nullable String wrong;

  private final RuntimeEnvironment env;
  private final PlayedFiles files;

  PlayedCare(RuntimeEnvironment env, PlayedFiles files) {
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
        _ -> Future.succeededFuture(new Verifications(List.copyOf(verifications.values()))));
    bus.handle(
        CatalogTreeVerificationContract.LIST_ROTTEN,
        request -> {
          var after = request.afterOriginId() + "\0" + request.afterPath();
          var failure = files.noFinding;
          return failure != null
              ? Future.failedFuture(failure)
              : Future.succeededFuture(
                  new FileRecords(
                      files.records.values().stream()
                          .filter(r -> r.rotSha256() != null)
                          .filter(
                              r -> request.afterOriginId() == null || id(r).compareTo(after) > 0)
                          .sorted(Comparator.comparing(PlayedCare::id))
                          .limit(request.max())
                          .toList()));
        });
    bus.handle(
        CatalogTreeVerificationContract.EXPECT_FILE,
        request -> Future.succeededFuture(expect(request)));
    bus.subscribe(TreeMaintenanceContract.ROT_FOUND, rots::add);
    bus.subscribe(TreeMaintenanceContract.COPY_MENDED, mended::add);
  }

  private static String id(FileRecord record) {
    return record.originId() + "\0" + record.path();
  }

  private FileRecord expect(SaveFileRecord request) {
    var record =
        new FileRecord(
            request.originId(),
            request.path(),
            request.stamp(),
            request.sha256(),
            Instant.EPOCH,
            null);
    files.records.put(new FileName(request.originId(), request.path()), record);
    return record;
  }

  void mirrors(String id) {
    env.bus()
        .handle(
            OriginFileSyncContract.REFRESH_FILE.at(id),
            request -> bringing.compose(_ -> refresh(id, request)));
  }

  private Future<EmptyResponse> refresh(String id, RefreshFile request) {
    refreshes.add(request);
    var refusal = refused.get(request.path());
    if (refusal != null) {
      return Future.failedFuture(refusal);
    }
    var place = files.place(id);
    var there = place.files.get(request.path());
    var judged = Objects.requireNonNull(request.replaced());
    if (!Objects.equals(there == null ? null : there.stamp(), judged.stamp())) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, "it was changed", "what", "file-changed"));
    }
    var from = Objects.requireNonNull(request.fromPath());
    var right = Objects.requireNonNull(files.place(request.fromOriginId()).files.get(from));
    var instead = wrong;
    place.put(
        request.path(),
        instead == null ? right.bytes() : instead.getBytes(java.nio.charset.StandardCharsets.UTF_8),
        env.clock().instant());
    var sink = env.streams().connect(request.into());
    long size = right.content().length();
    var result =
        new FileRefreshed(
            Outcome.PIECED,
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
            judged.keep() ? "kept" : null,
            Objects.requireNonNull(place.files.get(request.path())).stamp());
    sink.write(Buffer.buffer(JsonCodec.text(new RefreshLine("done", size, size, result)) + "\n"));
    sink.end();
    return Future.succeededFuture(new EmptyResponse());
  }
}
