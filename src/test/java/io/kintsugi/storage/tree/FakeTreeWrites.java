package io.kintsugi.storage.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealedFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.StagingHandle;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeObjectContract;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObjects;
import io.kintsugi.contract.tree.CatalogWriteIntentContract;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.OpenWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.UpdateWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntentList;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/// Fakes staged file writes on origins and the catalog's write intents.
final class FakeTreeWrites {
  /// The failures to inject on one origin, by operation.
  static final class Faults {
    volatile @Nullable KintsugiException begin;
    volatile @Nullable KintsugiException seal;
    volatile @Nullable KintsugiException publish;
    volatile @Nullable KintsugiException remove;

    volatile @Nullable KintsugiException statFailureAfterSeal;

    /// The step that blocks until `thawed` completes. The origin confirms a stall in the meantime.
    volatile @Nullable Step hangsAt;

    final Promise<Void> thawed = Promise.promise();

    Future<Void> pass(Step step) {
      return step == hangsAt ? thawed.future() : Future.succeededFuture();
    }
  }

  enum Step {
    LOOKUP,
    BEGIN,
    DATA,
    SEAL,
    REMOVE
  }

  private record PendingFile(
      String path, Buffer bytes, Promise<Void> ended, @Nullable Instant modified) {}

  final Map<String, Faults> faults = new ConcurrentHashMap<>();
  final Map<String, WriteIntent> intents = new ConcurrentHashMap<>();

  /// Entries of the form `<origin> <content>`.
  final List<String> backups = new CopyOnWriteArrayList<>();

  volatile @Nullable KintsugiException catalogFailure;

  private final Map<String, PendingFile> stagedFiles = new ConcurrentHashMap<>();
  private final Map<String, ObjectInfo> pendingInfos = new ConcurrentHashMap<>();
  private final Map<String, TreeObject> objects = new ConcurrentHashMap<>();
  private final RuntimeEnvironment env;
  private final FakeFileOrigins files;
  private long ticks = 100;
  private volatile @Nullable BeginFile lastBegun;

  FakeTreeWrites(RuntimeEnvironment env, FakeFileOrigins files) {
    this.env = env;
    this.files = files;
    var bus = env.bus();
    bus.handle(
        CatalogWriteIntentContract.OPEN_WRITE_INTENT,
        request -> Future.succeededFuture(open(request)));
    files.treesWithIntents =
        () -> intents.values().stream().map(WriteIntent::tree).distinct().toList();
    files.keyLookup =
        request -> {
          var outage = catalogFailure;
          return outage != null
              ? Future.failedFuture(outage)
              : Future.succeededFuture(
                  new TreeObjects(
                      request.keys().stream().map(objects::get).filter(Objects::nonNull).toList(),
                      request.keys().stream().map(intents::get).filter(Objects::nonNull).toList(),
                      files.findRecords(request.files())));
        };
    bus.handle(
        CatalogWriteIntentContract.CLAIM_WRITE_INTENTS,
        request -> {
          var outage = catalogFailure;
          if (outage != null) {
            return Future.failedFuture(outage);
          }
          var due =
              intents.values().stream()
                  .filter(intent ->
                      intent.pendingReplicas().stream()
                          .anyMatch(origin -> request.originIds().contains(origin.originId())))
                  .toList();
          return Future.succeededFuture(new WriteIntentList(claim(due)));
        });
    bus.handle(
        CatalogTreeObjectContract.SAVE_TREE_OBJECT,
        request -> {
          objects.compute(request.key(), (_, _) -> request.object());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(CatalogWriteIntentContract.COMPLETE_WRITE_INTENT, this::recordProgress);
    bus.handle(CatalogWriteIntentContract.RETAIN_WRITE_INTENT, this::recordProgress);
    bus.handle(
        CatalogWriteIntentContract.UNDO_WRITE_INTENT,
        request -> {
          intents.remove(request.key());
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  private final Map<String, Boolean> claimedIds = new ConcurrentHashMap<>();

  private List<WriteIntent> claim(List<WriteIntent> due) {
    return due.stream().filter(intent -> claimedIds.put(intent.id(), true) == null).toList();
  }

  private Instant tick() {
    return FakeFileOrigins.AT.plusSeconds(ticks++);
  }

  private WriteIntent open(OpenWriteIntent request) {
    var intent =
        new WriteIntent(
            request.id(),
            request.tree(),
            request.key(),
            request.kind(),
            request.sha256(),
            request.sizeBytes(),
            tick(),
            request.open(),
            request.pendingReplicas(),
            List.of(),
            null);
    pendingInfos.compute(request.id(), (_, _) -> request.info());
    intents.put(request.key(), intent);
    return intent;
  }

  private Future<EmptyResponse> recordProgress(UpdateWriteIntent request) {
    var intent = intents.get(request.key());
    if (intent != null && intent.id().equals(request.id())) {
      var info = pendingInfos.remove(intent.id());
      if (info != null) {
        objects.put(
            intent.key(),
            new TreeObject(intent.key(), info, intent.sha256(), request.publishedTimes(), false));
      }
      for (var file : request.written()) {
        files.records.put(
            new FileName(file.originId(), file.path()),
            new FileRecord(
                file.originId(),
                file.path(),
                file.fingerprint(),
                file.sha256(),
                intent.createdAt(),
                null));
      }
      if (request.pendingReplicas().isEmpty()) {
        intents.remove(request.key());
      } else {
        intents.put(
            request.key(),
            new WriteIntent(
                intent.id(),
                intent.tree(),
                intent.key(),
                intent.kind(),
                intent.sha256(),
                intent.sizeBytes(),
                intent.createdAt(),
                false,
                request.pendingReplicas(),
                List.of(),
                null));
      }
    }
    return Future.succeededFuture(new EmptyResponse());
  }

  int stagedCount() {
    return stagedFiles.size();
  }

  void add(String id) {
    var fault = new Faults();
    faults.put(id, fault);
    var bus = env.bus();
    bus.handle(
        OriginContract.CHECK_STALL.at(id),
        _ -> {
          var origin = files.origin(id);
          origin.stalled = fault.hangsAt != null;
          bus.publish(
              OriginFileReadContract.FILE_ORIGIN_CHANGED, FakeFileOrigins.state(id, origin));
          return Future.succeededFuture(new OriginContract.StallVerdict(origin.stalled));
        });
    bus.handle(
        OriginFileWriteContract.BEGIN_FILE.at(id),
        request -> fault.pass(Step.BEGIN).compose(_ -> begin(id, fault, request)));
    bus.handle(
        OriginFileWriteContract.SEAL_FILE.at(id),
        request -> {
          var staged = Objects.requireNonNull(stagedFiles.get(request.stagingId()));
          return staged
              .ended()
              .future()
              .compose(_ -> fault.pass(Step.SEAL))
              .compose(_ -> checkFault(id, fault.seal))
              .map(_ -> {
                files.origin(id).statFailure = fault.statFailureAfterSeal;
                return new SealedFile(staged.bytes().length());
              });
        });
    bus.handle(
        OriginFileWriteContract.PUBLISH_FILE.at(id),
        request -> checkFault(id, fault.publish).map(_ -> publish(id, request)));
    bus.handle(
        OriginFileWriteContract.DISCARD_FILE.at(id),
        request -> {
          stagedFiles.remove(request.stagingId());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        OriginFileWriteContract.QUARANTINE_FILE.at(id),
        request -> {
          quarantine(id, request.path());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        OriginFileWriteContract.REMOVE_FILE.at(id),
        request ->
            fault
                .pass(Step.REMOVE)
                .compose(_ -> checkFault(id, fault.remove))
                .map(_ -> remove(id, request)));
  }

  BeginFile lastBegun() {
    return Objects.requireNonNull(lastBegun);
  }

  private Future<Void> checkFault(String id, @Nullable KintsugiException fault) {
    var outage = files.origin(id).failure;
    return fault != null
        ? Future.failedFuture(fault)
        : outage != null ? Future.failedFuture(outage) : Future.succeededFuture();
  }

  private Future<StagingHandle> begin(String id, Faults fault, BeginFile request) {
    return checkFault(id, fault.begin)
        .map(_ -> {
          var name = id + "-" + ticks++;
          lastBegun = request;
          var staged =
              new PendingFile(
                  request.path(), Buffer.buffer(), Promise.promise(), request.modified());
          var from = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
          from.exceptionHandler(staged.ended()::tryFail);
          from.endHandler(_ -> staged.ended().tryComplete());
          from.handler(staged.bytes()::appendBuffer);
          if (fault.hangsAt == Step.DATA) {
            from.pause();
          }
          stagedFiles.put(name, staged);
          return new StagingHandle(name, from.ticket());
        });
  }

  private FoundFile publish(String id, PublishFile request) {
    var staged = Objects.requireNonNull(stagedFiles.remove(request.stagingId()));
    var origin = files.origin(id);
    var precondition = request.expected();
    var old = origin.files.get(staged.path());
    if (precondition != null
        && !Objects.equals(precondition.fingerprint(), old == null ? null : old.fingerprint())) {
      throw KintsugiException.of(FailureCode.CONFLICT, "changed", "what", "file-changed");
    }
    var time = staged.modified() == null ? tick() : staged.modified();
    origin.put(staged.path(), staged.bytes().getBytes(), time);
    return new FoundFile(Objects.requireNonNull(origin.files.get(staged.path())).fingerprint());
  }

  private void quarantine(String id, String path) {
    var old = files.origin(id).files.get(path);
    if (old != null) {
      backups.add(id + " " + old.content());
    }
  }

  private EmptyResponse remove(String id, RemoveFile request) {
    var origin = files.origin(id);
    var old = origin.files.get(request.path());
    if (old != null && !old.fingerprint().equals(request.fingerprint())) {
      throw KintsugiException.of(FailureCode.CONFLICT, "changed", "what", "file-changed");
    }
    if (request.quarantine()) {
      quarantine(id, request.path());
    }
    origin.files.remove(request.path());
    return new EmptyResponse();
  }
}
