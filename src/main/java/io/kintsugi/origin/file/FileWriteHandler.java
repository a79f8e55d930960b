package io.kintsugi.origin.file;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.BegunFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.DiscardFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.KeepFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealedFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.FileOrigin;
import io.kintsugi.origin.runtime.OriginIoStats;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Handles [OriginFileWriteContract] for one origin. New content is staged in a hidden file next to
/// its destination and published atomically.
public final class FileWriteHandler {
  private static final Duration LOOK = Duration.ofMinutes(1);

  private static final Duration KEPT = Duration.ofMinutes(10);

  private final FileOrigin place;
  private final OriginIoStats tally;
  private final Map<String, StagedFile> drafts = new HashMap<>();

  public FileWriteHandler(FileOrigin place, OriginIoStats tally) {
    this.place = place;
    this.tally = tally;
  }

  public void answer(String id) {
    var bus = place.env().bus();
    bus.handle(OriginFileWriteContract.BEGIN_FILE.at(id), this::begin);
    bus.handle(OriginFileWriteContract.SEAL_FILE.at(id), this::seal);
    bus.handle(OriginFileWriteContract.PUBLISH_FILE.at(id), this::publish);
    bus.handle(OriginFileWriteContract.DISCARD_FILE.at(id), this::discard);
    bus.handle(OriginFileWriteContract.KEEP_FILE.at(id), this::keep);
    bus.handle(OriginFileWriteContract.REMOVE_FILE.at(id), this::remove);
    place.env().every(LOOK, this::look);
  }

  private Future<BegunFile> begin(BeginFile request) {
    UserFilePaths.require(request.path());
    if (request.sizeBytes() < 0) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "File size must not be negative: " + request.sizeBytes());
    }
    place.noteWritten();
    return place
        .change(() -> StagedFile.open(place, request), place::release)
        .recover(cause -> Future.failedFuture(refused(cause)))
        .map(file -> {
          var env = place.env();
          var id = HexFormat.of().toHexDigits(env.random().nextLong());
          var from = env.streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
          var draft = new StagedFile(place, request, file, from);
          drafts.put(id, draft);
          draft.over().onComplete(_ -> drafts.remove(id));
          draft.fill();
          return new BegunFile(id, from.ticket());
        });
  }

  /// A missing parent directory is reported as UNAVAILABLE, not as a missing file.
  private KintsugiException refused(Throwable cause) {
    var failure = place.fail(IoOperationType.WRITE, cause);
    return failure.is(FailureCode.NOT_FOUND) ? place.unavailable(failure.text()) : failure;
  }

  private StagedFile draft(String id) {
    var draft = drafts.get(id);
    if (draft == null) {
      throw KintsugiException.of(
          FailureCode.NOT_FOUND, "Origin " + place.id() + " has no staged file " + id, "what", "draft");
    }
    return draft;
  }

  private Future<SealedFile> seal(SealFile request) {
    return draft(request.draft()).seal().map(SealedFile::new);
  }

  private Future<FoundFile> publish(PublishFile request) {
    var draft = draft(request.draft());
    place.requireWritable();
    var only = request.onlyOver();
    var published =
        place
            .alone(
                draft.path(),
                () ->
                    place.change(
                        () -> {
                          if (only != null) {
                            requireStanding(draft.path(), only.stamp());
                          }
                          return draft.publish();
                        },
                        _ -> {}))
            .map(FoundFile::new)
            .onComplete(_ -> draft.close())
            .recover(cause -> Future.failedFuture(place.fail(IoOperationType.WRITE, cause)));
    return tally.written(draft.sizeBytes(), published);
  }

  private void requireStanding(String path, @Nullable FileStamp stamp) throws DriverException {
    var now = standing(path);
    boolean same = now == null ? stamp == null : now.equals(stamp);
    if (!same) {
      throw FileStat.changed(place, path);
    }
  }

  private @Nullable FileStamp standing(String path) throws DriverException {
    try {
      return FileStat.of(place, path);
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return null;
      }
      throw e;
    }
  }

  private Future<EmptyResponse> discard(DiscardFile request) {
    var draft = drafts.get(request.draft());
    if (draft != null) {
      draft.drop(KintsugiException.of(FailureCode.CANCELLED, "Staged file was discarded"));
    }
    return Future.succeededFuture(new EmptyResponse());
  }

  private Future<EmptyResponse> keep(KeepFile request) {
    UserFilePaths.require(request.path());
    place.requireWritable();
    return kept(request.path(), request.stamp())
        .recover(cause ->
            DriverErrorMapper.fault(cause) instanceof DriverError.NotFound
                ? Future.succeededFuture(new EmptyResponse())
                : Future.failedFuture(place.fail(IoOperationType.WRITE, cause)));
  }

  private Future<EmptyResponse> kept(String path, FileStamp stamp) {
    return new FileQuarantine(place, path, UserFilePaths.stamp(stamp), () -> false)
        .keep()
        .map(new EmptyResponse());
  }

  private Future<EmptyResponse> remove(RemoveFile request) {
    UserFilePaths.require(request.path());
    return remove(request, request.keep())
        .recover(cause ->
            // A file on a different file system than the root cannot be renamed, so copy it.
            request.keep() && DriverErrorMapper.fault(cause) instanceof DriverError.Io
                ? kept(request.path(), request.stamp()).compose(_ -> remove(request, false))
                : Future.failedFuture(cause))
        .recover(cause -> Future.failedFuture(place.fail(IoOperationType.WRITE, cause)));
  }

  private Future<EmptyResponse> remove(RemoveFile request, boolean move) {
    return place.alone(
        request.path(),
        () ->
            place.change(
                () -> {
                  var now = standing(request.path());
                  if (now == null) {
                    return new EmptyResponse();
                  }
                  if (!now.equals(request.stamp())) {
                    throw FileStat.changed(place, request.path());
                  }
                  if (move) {
                    FileQuarantine.move(place, request.path());
                  } else {
                    place.driver().remove(request.path());
                  }
                  if (place.hasDirectories()) {
                    place.driver().flushDirectory(UserFilePaths.directory(request.path()));
                  }
                  return new EmptyResponse();
                },
                _ -> {}));
  }

  private void look() {
    long now = place.env().nanos();
    for (var draft : new ArrayList<>(drafts.values())) {
      if (now - draft.touchedNanos() > KEPT.toNanos()) {
        draft.drop(KintsugiException.of(FailureCode.TIMEOUT, "Staged file " + draft.path() + " was idle for too long"));
      }
    }
  }
}
