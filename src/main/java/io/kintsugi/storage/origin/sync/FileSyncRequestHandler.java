package io.kintsugi.storage.origin.sync;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.vertx.core.Future;
import java.util.HashSet;
import java.util.Set;

/// Handles [OriginFileSyncContract] for one origin and limits concurrent syncs.
public final class FileSyncRequestHandler {
  /// Bounds memory: each sync needs a stream window and, on S3, a part buffer.
  private static final int MAX_CONCURRENT_SYNCS = 4;

  private final FileOrigin origin;
  private final Set<String> activePaths = new HashSet<>();

  public FileSyncRequestHandler(FileOrigin origin) {
    this.origin = origin;
  }

  public void registerHandlers() {
    var bus = origin.env().bus();
    bus.handle(
        OriginFileSyncContract.GET_CHUNK_INDEX.at(origin.id()),
        request -> ChunkIndexSender.start(origin, request));
    bus.handle(OriginFileSyncContract.SYNC_FILE.at(origin.id()), this::sync);
  }

  private Future<EmptyResponse> sync(SyncFile request) {
    var path = UserFilePaths.requireValid(request.path());
    if (request.sourcePath() != null) {
      UserFilePaths.requireValid(request.sourcePath());
    }
    if (request.sourceOriginId().equals(origin.id())) {
      throw KintsugiException.invalid(
          "Cannot sync: source and target are both on origin " + origin.id());
    }
    UserFilePaths.requireRate(request.rateLimit().bytesPerSecond());
    origin.requireWritable();
    if (activePaths.contains(path)) {
      throw KintsugiException.conflict("A sync is already running for " + path);
    }
    if (activePaths.size() >= MAX_CONCURRENT_SYNCS) {
      throw KintsugiException.of(
          FailureCode.QUEUE_FULL,
          "Origin %s is already running %s syncs; retry later"
              .formatted(origin.id(), MAX_CONCURRENT_SYNCS));
    }
    activePaths.add(path);
    var sink = origin.env().streams().connect(request.ticket());
    new FileSyncTask(origin, request, sink).run().onComplete(_ -> activePaths.remove(path));
    return Future.succeededFuture(new EmptyResponse());
  }
}
