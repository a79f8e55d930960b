package io.kintsugi.object;

import io.kintsugi.contract.CatalogContract;
import io.kintsugi.contract.CatalogContract.FindObject;
import io.kintsugi.contract.CatalogContract.ObjectEntry;
import io.kintsugi.contract.CatalogContract.Wanted;
import io.kintsugi.contract.Location;
import io.kintsugi.contract.ObjectContract.GetObject;
import io.kintsugi.contract.ObjectContract.Reading;
import io.kintsugi.kernel.BlobSink;
import io.kintsugi.kernel.BlobTicket;
import io.kintsugi.kernel.Failure;
import io.kintsugi.kernel.FailureCode;
import io.kintsugi.kernel.Loan;
import io.kintsugi.offline.OfflineCopies;
import io.kintsugi.offline.Tee;
import io.kintsugi.route.Rank;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Gives objects out. The head is answered once the first bytes were verified, so that an object
/// that is lost is refused in words.
final class Gets {
  private final Workshop shop;
  private final OfflineCopies copies;

  Gets(Workshop shop) {
    this.shop = shop;
    copies = new OfflineCopies(shop.world());
  }

  Future<Reading> getObject(GetObject get) {
    return find(
            get.bucket(),
            get.key(),
            get.versionId(),
            new Wanted(get.first(), get.last(), get.suffixBytes()))
        .compose(entry ->
            range(entry, get.first(), get.last(), get.suffixBytes())
                .compose(range -> read(entry, range, get.into())));
  }

  /// Who could only be told after all retries that his shards are away is given a copy at once.
  private Future<Reading> read(ObjectEntry entry, Ranges.Satisfiable range, BlobTicket into) {
    return isOutOfReach(entry)
        ? copy(entry, range, into).recover(_ -> open(entry, range, into))
        : open(entry, range, into)
            .recover(cause ->
                OfflineCopies.mayReplace(Failure.from(cause))
                    ? copy(entry, range, into).recover(_ -> Future.failedFuture(cause))
                    : Future.failedFuture(cause));
  }

  /// Whether so many origins of a segment are known to be ill that the others cannot give it.
  private boolean isOutOfReach(ObjectEntry entry) {
    return entry.segments().stream()
        .anyMatch(segment ->
            segment.locations().stream()
                    .filter(location -> location.landed() && !isIll(location.originId()))
                    .map(Location::index)
                    .distinct()
                    .count()
                < segment.layout().k());
  }

  private boolean isIll(String originId) {
    var state = shop.origins().find(originId);
    return state != null && Rank.of(state).tier() == Rank.Tier.UNHEALTHY;
  }

  /// @param wanted null: all of it
  Future<ObjectEntry> find(
      String bucket, String key, @Nullable String versionId, @Nullable Wanted wanted) {
    return shop.origins()
        .ready()
        .compose(_ ->
            shop.world()
                .bus()
                .ask(CatalogContract.FIND_OBJECT, new FindObject(bucket, key, versionId, wanted)));
  }

  static Future<Ranges.Satisfiable> range(
      ObjectEntry entry, @Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    long sizeBytes = entry.info().sizeBytes();
    return switch (Ranges.resolve(sizeBytes, first, last, suffixBytes)) {
      case Ranges.Satisfiable range -> Future.succeededFuture(range);
      case Ranges.Malformed(String reason) ->
          Future.failedFuture(Failure.of(FailureCode.INVALID_REQUEST, reason));
      case Ranges.Unsatisfiable() ->
          Future.failedFuture(outside(sizeBytes, "the range misses the object"));
    };
  }

  static Failure outside(long sizeBytes, String text) {
    return Failure.of(FailureCode.INVALID_RANGE, text, "size", Long.toString(sizeBytes));
  }

  private Future<Reading> copy(ObjectEntry entry, Ranges.Satisfiable range, BlobTicket into) {
    return copies
        .read(entry.versionId(), range.offset(), range.lengthBytes(), into)
        .map(copy ->
            new Reading(
                entry.versionId(),
                entry.info(),
                range.offset(),
                range.lengthBytes(),
                entry.publicId(),
                copy.stored()));
  }

  private Future<Reading> open(ObjectEntry entry, Ranges.Satisfiable range, BlobTicket into) {
    var reader = new Reader(shop, entry, range.offset(), range.lengthBytes());
    return shop.admission()
        .enter(Reader.memoryBytes(entry, range.lengthBytes()))
        .compose(permit -> {
          return reader
              .next()
              .compose(first ->
                  tee(entry, range)
                      .map(tee -> {
                        var sink = shop.world().blobs().connect(into);
                        var outflow = new Outflow(reader, sink, tee.orElse(null));
                        sink.done()
                            .onComplete(_ -> {
                              reader.close();
                              permit.release();
                            });
                        outflow.start(first);
                        return new Reading(
                            entry.versionId(),
                            entry.info(),
                            range.offset(),
                            range.lengthBytes(),
                            entry.publicId());
                      }))
              .onFailure(_ -> {
                reader.close();
                permit.release();
              });
        });
  }

  /// Of a part of an object no copy is made.
  private Future<Optional<Tee>> tee(ObjectEntry entry, Ranges.Satisfiable range) {
    long sizeBytes = entry.info().sizeBytes();
    boolean whole = range.offset() == 0 && range.lengthBytes() == sizeBytes;
    return whole
        ? copies.tee(entry.versionId(), sizeBytes, () -> isRemote(entry))
        : OfflineCopies.NO_TEE;
  }

  private boolean isRemote(ObjectEntry entry) {
    return entry.segments().stream()
        .flatMap(segment -> segment.locations().stream())
        .map(Location::originId)
        .distinct()
        .map(shop.origins()::find)
        .anyMatch(state -> state != null && !state.kind().equals("local"));
  }

  /// Bytes on their way from a reader to whoever asked for them, as fast as they are taken.
  private static final class Outflow {
    private final Reader reader;
    private final BlobSink sink;
    private final @Nullable Tee tee;
    private boolean over;

    Outflow(Reader reader, BlobSink sink, @Nullable Tee tee) {
      this.reader = reader;
      this.sink = sink;
      this.tee = tee;
      sink.done()
          .onComplete(_ -> {
            over = true;
            if (tee != null) {
              tee.abort("the read was broken off");
            }
          });
    }

    void start(List<Buffer> first) {
      send(first);
    }

    private void send(List<Buffer> pieces) {
      if (over) {
        return;
      }
      if (pieces.isEmpty()) {
        if (tee != null) {
          tee.end();
        }
        sink.end();
        return;
      }
      if (tee != null) {
        // Neither of two receivers knows when the other has done.
        pieces.forEach(Loan::keep);
        tee.write(pieces);
      }
      pieces.forEach(sink::write);
      if (sink.writeQueueFull()) {
        sink.drainHandler(_ -> advanceWhenTaken());
      } else {
        advanceWhenTaken();
      }
    }

    private void advanceWhenTaken() {
      if (tee == null) {
        advance();
      } else {
        tee.whenTaken(this::advance);
      }
    }

    private void advance() {
      if (!over) {
        reader.next().onSuccess(this::send).onFailure(cause -> sink.abort(Failure.from(cause)));
      }
    }
  }
}
