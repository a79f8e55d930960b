package io.kintsugi.object;

import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.CopyObject;
import io.kintsugi.contract.ObjectContract.CopyPart;
import io.kintsugi.contract.ObjectContract.PartStored;
import io.kintsugi.contract.ObjectContract.Stored;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.Wanted;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.object.read.ObjectDataReader;
import io.kintsugi.object.read.SegmentRangeResolver;
import io.kintsugi.object.support.DataPathContext;
import io.kintsugi.object.write.ObjectCommitter;
import io.kintsugi.object.write.ObjectDataWriter;
import io.kintsugi.object.write.WriteJob;
import io.kintsugi.object.write.WriteJobFactory;
import io.kintsugi.object.write.WritePipeline;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Copies objects and parts by reading verified data from the source and writing new segments.
final class CopyObjectHandler {
  private static final int TRIES_MAX = 5;

  private final DataPathContext shop;
  private final GetObjectHandler gets;
  private final WriteJobFactory jobs;
  private final WritePipeline writes;
  private final ObjectCommitter commits;

  /// The copies whose callers still wait for a response.
  private final Set<String> awaited = new HashSet<>();

  CopyObjectHandler(
      DataPathContext shop,
      GetObjectHandler gets,
      WriteJobFactory jobs,
      WritePipeline writes,
      ObjectCommitter commits) {
    this.shop = shop;
    this.gets = gets;
    this.jobs = jobs;
    this.writes = writes;
    this.commits = commits;
    shop.env()
        .bus()
        .subscribe(ObjectContract.COPY_FORSAKEN, forsaken -> awaited.remove(forsaken.requestId()));
  }

  Future<Stored> copyObject(CopyObject copy) {
    var stored =
        isOfItself(copy)
            ? describeAnew(copy, TRIES_MAX)
            : source(copy).compose(entry -> copyObject(copy, entry, copy.condition()));
    return awaiting(copy.requestId(), stored);
  }

  private <A> Future<A> awaiting(@Nullable String requestId, Future<A> response) {
    if (requestId != null) {
      awaited.add(requestId);
      response.onComplete(_ -> awaited.remove(requestId));
    }
    return response;
  }

  private static boolean isOfItself(CopyObject copy) {
    return copy.sourceVersionId() == null
        && copy.sourceBucket().equals(copy.bucket())
        && copy.sourceKey().equals(copy.key());
  }

  /// Copies an object onto itself. The commit is conditional on the ETag that was read, so that a
  /// concurrent overwrite or delete is not undone.
  private Future<Stored> describeAnew(CopyObject copy, int tries) {
    return source(copy)
        .compose(entry -> require(entry, copy.condition()))
        .compose(entry ->
            copyObject(copy, entry, new WritePrecondition(entry.info().etag(), null))
                .recover(cause -> {
                  if (!KintsugiException.from(cause).is(FailureCode.PRECONDITION_FAILED)) {
                    return Future.failedFuture(cause);
                  }
                  return tries > 1
                      ? describeAnew(copy, tries - 1)
                      : Future.failedFuture(
                          KintsugiException.of(
                              FailureCode.CONFLICT, "Cannot copy the object onto itself because it is being modified concurrently. Retry the request."));
                }));
  }

  private Future<ObjectEntry> source(CopyObject copy) {
    return gets.find(copy.sourceBucket(), copy.sourceKey(), copy.sourceVersionId(), null)
        .compose(entry -> require(entry, copy.sourceCondition()));
  }

  private Future<Stored> copyObject(
      CopyObject copy, ObjectEntry entry, WritePrecondition condition) {
    var info = copy.info() == null ? entry.info() : copy.info();
    return jobs.object(copy.bucket(), copy.key(), entry.info().sizeBytes(), info)
        .compose(job -> copyObject(job, entry, condition, copy.requestId()));
  }

  private Future<Stored> copyObject(
      WriteJob job, ObjectEntry entry, WritePrecondition condition, @Nullable String requestId) {
    var whole = new SegmentRangeResolver.Satisfiable(0, entry.info().sizeBytes());
    return writes.write(
        job,
        new Read<Stored>(entry, whole, requestId) {
          @Override
          public Future<Stored> commit(ObjectDataWriter.Written written, WriteSession.Hold hold) {
            return commits
                .commitObject(job, written, condition, hold, this::isAwaited)
                .map(stored ->
                    new Stored(
                        stored.versionId(), stored.info(), stored.publicId(), entry.publicId()));
          }
        });
  }

  Future<PartStored> copyPart(CopyPart copy) {
    var stored =
        gets.find(
                copy.sourceBucket(),
                copy.sourceKey(),
                copy.sourceVersionId(),
                new Wanted(copy.first(), copy.last(), null))
            .compose(entry -> require(entry, copy.sourceCondition()))
            .compose(entry -> requireWithin(entry, copy.last()))
            .compose(entry ->
                GetObjectHandler.range(entry, copy.first(), copy.last(), null)
                    .compose(range -> copyPart(copy, entry, range)));
    return awaiting(copy.requestId(), stored);
  }

  /// Unlike a GET, a part copy must not silently truncate its range.
  private static Future<ObjectEntry> requireWithin(ObjectEntry entry, @Nullable Long last) {
    long sizeBytes = entry.info().sizeBytes();
    return last == null || last < sizeBytes
        ? Future.succeededFuture(entry)
        : Future.failedFuture(GetObjectHandler.outside(sizeBytes, "The copy range extends beyond the source object"));
  }

  private Future<PartStored> copyPart(
      CopyPart copy, ObjectEntry entry, SegmentRangeResolver.Satisfiable range) {
    return jobs.part(copy.bucket(), copy.key(), copy.uploadId(), copy.number(), range.lengthBytes())
        .compose(job ->
            writes.write(
                job,
                new Read<PartStored>(entry, range, copy.requestId()) {
                  @Override
                  public Future<PartStored> commit(
                      ObjectDataWriter.Written written, WriteSession.Hold hold) {
                    return commits
                        .commitPart(job, written, hold, this::isAwaited)
                        .map(part ->
                            new PartStored(part.etag(), part.sizeBytes(), entry.publicId()));
                  }
                }));
  }

  private static Future<ObjectEntry> require(
      ObjectEntry entry, @Nullable WritePrecondition condition) {
    if (condition == null || holds(condition, entry.info().etag())) {
      return Future.succeededFuture(entry);
    }
    return Future.failedFuture(
        KintsugiException.of(
            FailureCode.PRECONDITION_FAILED, "The copy source does not match the precondition", "what", "source"));
  }

  private static boolean holds(WritePrecondition condition, String etag) {
    var match = condition.ifMatch();
    var noneMatch = condition.ifNoneMatch();
    return (match == null || match.equals("*") || match.equals(etag))
        && (noneMatch == null || (!noneMatch.equals("*") && !noneMatch.equals(etag)));
  }

  private abstract class Read<A> implements WritePipeline.Body<A> {
    private final ObjectEntry entry;
    private final SegmentRangeResolver.Satisfiable range;
    private final @Nullable String requestId;

    Read(ObjectEntry entry, SegmentRangeResolver.Satisfiable range, @Nullable String requestId) {
      this.entry = entry;
      this.range = range;
      this.requestId = requestId;
    }

    boolean isAwaited() {
      return requestId == null || awaited.contains(requestId);
    }

    @Override
    public long memoryBytes() {
      return ObjectDataReader.memoryBytes(entry, range.lengthBytes());
    }

    @Override
    public Future<Void> feed(ObjectDataWriter writer) {
      var reader = new ObjectDataReader(shop, entry, range.offset(), range.lengthBytes());
      Promise<Void> fed = Promise.promise();
      advance(reader, writer, fed);
      return fed.future().onComplete(_ -> reader.close());
    }

    /// Uses callbacks because a chain of futures would grow with the object size.
    private void advance(ObjectDataReader reader, ObjectDataWriter writer, Promise<Void> fed) {
      reader
          .next()
          .onSuccess(pieces -> {
            if (!isAwaited()) {
              fed.fail(ObjectCommitter.forsaken());
            } else if (pieces.isEmpty()) {
              CrashPoint.COPY_READ.pass();
              fed.complete();
            } else {
              write(pieces, 0, writer)
                  .onSuccess(_ -> advance(reader, writer, fed))
                  .onFailure(fed::fail);
            }
          })
          .onFailure(fed::fail);
    }

    private Future<Void> write(List<Buffer> pieces, int at, ObjectDataWriter writer) {
      if (at == pieces.size()) {
        return Future.succeededFuture();
      }
      return writer.write(pieces.get(at)).compose(_ -> write(pieces, at + 1, writer));
    }
  }
}
