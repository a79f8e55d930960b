package io.kintsugi.origin.sync;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.origin.file.UserFilePaths;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import java.util.HashSet;
import java.util.Set;

/// Handles [OriginFileSyncContract] for one origin and limits concurrent syncs.
public final class FileSyncRequestHandler {
  /// Bounds memory: each sync needs a stream window and, on S3, a part buffer.
  private static final int AT_ONCE = 4;

  private final FileOrigin place;
  private final Set<String> busy = new HashSet<>();

  public FileSyncRequestHandler(FileOrigin place) {
    this.place = place;
  }

  public void open() {
    var bus = place.env().bus();
    bus.handle(
        OriginFileSyncContract.CUT_FILE.at(place.id()),
        request -> ChunkIndexSender.start(place, request));
    bus.handle(OriginFileSyncContract.REFRESH_FILE.at(place.id()), this::refresh);
  }

  private Future<EmptyResponse> refresh(RefreshFile request) {
    var path = UserFilePaths.require(request.path());
    if (request.fromPath() != null) {
      UserFilePaths.require(request.fromPath());
    }
    if (request.fromOriginId().equals(place.id())) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Cannot sync: source and target are both on origin " + place.id());
    }
    UserFilePaths.requireRate(request.bytesPerSecond());
    place.requireWritable();
    if (busy.contains(path)) {
      throw KintsugiException.of(
          FailureCode.CONFLICT, "A sync is already running for " + path);
    }
    if (busy.size() >= AT_ONCE) {
      throw KintsugiException.of(
          FailureCode.QUEUE_FULL,
          "Origin " + place.id() + " is already running " + AT_ONCE + " syncs; retry later");
    }
    busy.add(path);
    var sink = place.env().streams().connect(request.into());
    new FileSyncTask(place, request, sink).run().onComplete(_ -> busy.remove(path));
    return Future.succeededFuture(new EmptyResponse());
  }
}
