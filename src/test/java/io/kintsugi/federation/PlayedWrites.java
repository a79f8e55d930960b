package io.kintsugi.federation;

import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.OpenDeed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.SettleDeed;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.BegunFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealedFile;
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
final class PlayedWrites {
  /// The failures to inject on one origin, by operation.
  static final class Faults {
    volatile @Nullable KintsugiException begin;
    volatile @Nullable KintsugiException seal;
    volatile @Nullable KintsugiException publish;
    volatile @Nullable KintsugiException remove;

    volatile @Nullable KintsugiException silentOnceSealed;
  }

  private record Draft(
      String path, Buffer bytes, Promise<Void> ended, @Nullable Instant modified) {}

  final Map<String, Faults> faults = new ConcurrentHashMap<>();
  final Map<String, Deed> deeds = new ConcurrentHashMap<>();

  /// Entries of the form `<origin> <content>`.
  final List<String> kept = new CopyOnWriteArrayList<>();

  volatile @Nullable KintsugiException catalogAway;

  private final Map<String, Draft> drafts = new ConcurrentHashMap<>();
  private final RuntimeEnvironment env;
  private final PlayedFiles files;
  private long ticks = 100;

  PlayedWrites(RuntimeEnvironment env, PlayedFiles files) {
    this.env = env;
    this.files = files;
    var bus = env.bus();
    bus.handle(
        CatalogWriteIntentContract.OPEN_DEED, request -> Future.succeededFuture(open(request)));
    files.withDeeds = () -> deeds.values().stream().map(Deed::tree).distinct().toList();
    bus.handle(
        CatalogWriteIntentContract.FIND_DEEDS,
        request -> {
          var away = catalogAway;
          return away != null
              ? Future.failedFuture(away)
              : Future.succeededFuture(
                  new Deeds(
                      request.keys().stream().map(deeds::get).filter(Objects::nonNull).toList()));
        });
    bus.handle(
        CatalogWriteIntentContract.CLAIM_DEEDS,
        request -> {
          var away = catalogAway;
          if (away != null) {
            return Future.failedFuture(away);
          }
          var due =
              deeds.values().stream()
                  .filter(deed ->
                      deed.places().stream()
                          .anyMatch(place -> request.originIds().contains(place.originId())))
                  .toList();
          return Future.succeededFuture(new Deeds(claimed(due)));
        });
    bus.handle(CatalogWriteIntentContract.SETTLE_DEED, this::reached);
    bus.handle(CatalogWriteIntentContract.KEEP_DEED, this::reached);
    bus.handle(
        CatalogWriteIntentContract.UNDO_DEED,
        request -> {
          deeds.remove(request.key());
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  private final Map<String, Boolean> handedOut = new ConcurrentHashMap<>();

  private List<Deed> claimed(List<Deed> due) {
    return due.stream().filter(deed -> handedOut.put(deed.id(), true) == null).toList();
  }

  private Instant tick() {
    return PlayedFiles.AT.plusSeconds(ticks++);
  }

  private Deed open(OpenDeed request) {
    var deed =
        new Deed(
            request.id(),
            request.tree(),
            request.key(),
            request.kind(),
            request.sha256(),
            request.sizeBytes(),
            tick(),
            request.open(),
            request.places(),
            List.of(),
            null);
    deeds.put(request.key(), deed);
    return deed;
  }

  private Future<EmptyResponse> reached(SettleDeed request) {
    var deed = deeds.get(request.key());
    if (deed != null && deed.id().equals(request.id())) {
      for (var file : request.written()) {
        files.records.put(
            new FileName(file.originId(), file.path()),
            new FileRecord(
                file.originId(), file.path(), file.stamp(), file.sha256(), deed.made(), null));
      }
      if (request.places().isEmpty()) {
        deeds.remove(request.key());
      } else {
        deeds.put(
            request.key(),
            new Deed(
                deed.id(),
                deed.tree(),
                deed.key(),
                deed.kind(),
                deed.sha256(),
                deed.sizeBytes(),
                deed.made(),
                false,
                request.places(),
                List.of(),
                null));
      }
    }
    return Future.succeededFuture(new EmptyResponse());
  }

  int drafts() {
    return drafts.size();
  }

  void add(String id) {
    var fault = new Faults();
    faults.put(id, fault);
    var bus = env.bus();
    bus.handle(OriginFileWriteContract.BEGIN_FILE.at(id), request -> begin(id, fault, request));
    bus.handle(
        OriginFileWriteContract.SEAL_FILE.at(id),
        request -> {
          var draft = Objects.requireNonNull(drafts.get(request.draft()));
          return draft
              .ended()
              .future()
              .compose(_ -> failing(id, fault.seal))
              .map(_ -> {
                files.place(id).silent = fault.silentOnceSealed;
                return new SealedFile(draft.bytes().length());
              });
        });
    bus.handle(
        OriginFileWriteContract.PUBLISH_FILE.at(id),
        request -> failing(id, fault.publish).map(_ -> publish(id, request)));
    bus.handle(
        OriginFileWriteContract.DISCARD_FILE.at(id),
        request -> {
          drafts.remove(request.draft());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        OriginFileWriteContract.KEEP_FILE.at(id),
        request -> {
          keep(id, request.path());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        OriginFileWriteContract.REMOVE_FILE.at(id),
        request -> failing(id, fault.remove).map(_ -> remove(id, request)));
  }

  private Future<Void> failing(String id, @Nullable KintsugiException fault) {
    var away = files.place(id).failing;
    return fault != null
        ? Future.failedFuture(fault)
        : away != null ? Future.failedFuture(away) : Future.succeededFuture();
  }

  private Future<BegunFile> begin(String id, Faults fault, BeginFile request) {
    return failing(id, fault.begin)
        .map(_ -> {
          var name = id + "-" + ticks++;
          var draft =
              new Draft(request.path(), Buffer.buffer(), Promise.promise(), request.modified());
          var from = env.streams().await(StreamTransport.SHARD_WINDOW_BYTES);
          from.exceptionHandler(draft.ended()::tryFail);
          from.endHandler(_ -> draft.ended().tryComplete());
          from.handler(draft.bytes()::appendBuffer);
          drafts.put(name, draft);
          return new BegunFile(name, from.ticket());
        });
  }

  private FoundFile publish(String id, PublishFile request) {
    var draft = Objects.requireNonNull(drafts.remove(request.draft()));
    var place = files.place(id);
    var only = request.onlyOver();
    var old = place.files.get(draft.path());
    if (only != null && !Objects.equals(only.stamp(), old == null ? null : old.stamp())) {
      throw KintsugiException.of(FailureCode.CONFLICT, "changed", "what", "file-changed");
    }
    var time = draft.modified() == null ? tick() : draft.modified();
    place.put(draft.path(), draft.bytes().getBytes(), time);
    return new FoundFile(Objects.requireNonNull(place.files.get(draft.path())).stamp());
  }

  private void keep(String id, String path) {
    var old = files.place(id).files.get(path);
    if (old != null) {
      kept.add(id + " " + old.content());
    }
  }

  private EmptyResponse remove(String id, RemoveFile request) {
    var place = files.place(id);
    var old = place.files.get(request.path());
    if (old != null && !old.stamp().equals(request.stamp())) {
      throw KintsugiException.of(FailureCode.CONFLICT, "changed", "what", "file-changed");
    }
    if (request.keep()) {
      keep(id, request.path());
    }
    place.files.remove(request.path());
    return new EmptyResponse();
  }
}
