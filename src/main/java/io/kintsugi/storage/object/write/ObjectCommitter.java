package io.kintsugi.storage.object.write;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Commits written segments to the catalog, which makes an object or part visible.
public final class ObjectCommitter {
  private static final Logger LOG = LoggerFactory.getLogger(ObjectCommitter.class);
  private static final long MAX_REQUEST_TIMEOUT_MILLIS = 10_000;

  private final RuntimeEnvironment env;
  private final DataPathConfig config;
  private final WriteSessionManager sessions;

  ObjectCommitter(RuntimeEnvironment env, DataPathConfig config, WriteSessionManager sessions) {
    this.env = env;
    this.config = config;
    this.sessions = sessions;
  }

  /// Fails if the condition is not met now, so that the body need not be read. The commit checks it
  /// again.
  Future<Void> checkCondition(WriteJob job, WritePrecondition condition) {
    if (condition.equals(WritePrecondition.NONE)) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogContract.HEAD_OBJECT, new HeadObject(job.bucket(), job.key(), null))
        .transform(head -> {
          if (head.failed()) {
            var failure = KintsugiException.from(head.cause());
            if (!failure.is(FailureCode.NOT_FOUND) || failure.is(FailureReason.BUCKET)) {
              return Future.succeededFuture();
            }
          }
          var etag = head.succeeded() ? head.result().info().etag() : null;
          return condition.matchesEtag(etag)
              ? Future.succeededFuture()
              : Future.failedFuture(WritePrecondition.notMet(job.key(), etag != null));
        });
  }

  Future<ObjectStored> commitObject(
      WriteJob job,
      WritePipeline.Body body,
      ObjectDataWriter.WriteResult result,
      WritePrecondition condition,
      @Nullable BucketEventType event,
      WriteSession.Reservation reservation) {
    var checksum = result.checksum();
    var info =
        new ObjectInfo(
            job.sizeBytes(),
            result.etag(),
            job.attributes().contentType(),
            checksum == null
                ? job.attributes().headers()
                : StoredHeaders.withChecksum(job.attributes().headers(), checksum.checksum()),
            job.attributes().metadata(),
            job.created());
    var request =
        new CommitObject(
            reservation.session().sessionId(),
            job.bucket(),
            job.key(),
            result.versionId(),
            VersionAttributes.withStorageClass(
                VersionAttributes.fromFooterHeaders(info), result.overflowClass()),
            result.segments(),
            condition,
            Duration.ofNanos(env.nanos() - job.startNanos()).toMillis(),
            event);
    return commit(job, reservation, body, CatalogContract.COMMIT_OBJECT, request)
        .onSuccess(_ -> notifyHealerIfDegraded(result))
        .map(committed ->
            new ObjectStored(committed.versionId(), committed.info(), committed.publicId(), null));
  }

  Future<PartStored> commitPart(
      WriteJob job,
      WritePipeline.Body body,
      ObjectDataWriter.WriteResult result,
      WriteSession.Reservation reservation,
      @Nullable String replacedId) {
    var upload = Objects.requireNonNull(job.upload(), "A part commit requires an upload");
    var request =
        new CommitPart(
            reservation.session().sessionId(),
            job.bucket(),
            job.key(),
            upload.id(),
            upload.part(),
            job.sizeBytes(),
            result.etag(),
            result.segments(),
            result.checksum(),
            replacedId);
    return commit(job, reservation, body, CatalogMultipartContract.COMMIT_PART, request)
        .onSuccess(_ -> notifyHealerIfDegraded(result))
        .map(part ->
            new PartStored(
                part.etag(),
                part.sizeBytes(),
                part.checksum(),
                null,
                EncryptionMetadata.mode(job.attributes().headers())));
  }

  /// Commits are idempotent by write id, so they are retried until the outcome is known. After the
  /// deadline the commit may still have succeeded. The session is then retired, and its low
  /// watermark does not pass this write until the catalog has settled it.
  private <Q extends Record, A extends Record> Future<A> commit(
      WriteJob job,
      WriteSession.Reservation reservation,
      WritePipeline.Body body,
      RpcMethod<Q, A> method,
      Q request) {
    CrashPoint.WRITE_DURABLE.hit();
    var session = reservation.session();
    return send(method, request, body::isCallerWaiting)
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (RetryPolicy.isRetryable(failure)) {
            LOG.atWarn()
                .addKeyValue("bucket", job.bucket())
                .addKeyValue("object", job.key())
                .addKeyValue("code", failure.code())
                .log(
                    "Commit outcome unknown write={} error={}",
                    reservation.writeId(),
                    failure.text());
            sessions.retire(session);
            return Future.failedFuture(
                KintsugiException.of(
                        FailureCode.TIMEOUT,
                        "The commit timed out; the write may or may not have taken effect")
                    .withCause(failure));
          }
          reservation.release();
          if (failure.is(FailureReason.SESSION)) {
            sessions.invalidate(session, failure.text());
            return Future.failedFuture(
                KintsugiException.unavailable(
                        "The write session expired. Retry the request.", FailureReason.SESSION)
                    .withCause(failure));
          }
          return Future.failedFuture(failure);
        })
        .onSuccess(_ -> {
          reservation.release();
          CrashPoint.WRITE_COMMITTED.hit();
        });
  }

  /// An abandoned write must not commit, because its client may have written the key again.
  public static KintsugiException abandonedError() {
    return KintsugiException.cancelled("The client abandoned the write");
  }

  <Q extends Record, A extends Record> Future<A> send(
      RpcMethod<Q, A> method, Q request, BooleanSupplier callerWaiting) {
    long timeoutMillis = Math.min(MAX_REQUEST_TIMEOUT_MILLIS, config.commitMillis() / 2);
    Supplier<Future<A>> attempt = () -> env.bus().request(method, request, timeoutMillis);
    return callerWaiting.getAsBoolean()
        ? RetryPolicy.runWithDeadline(env, config.commitMillis(), callerWaiting, attempt)
        : Future.failedFuture(abandonedError());
  }

  private void notifyHealerIfDegraded(ObjectDataWriter.WriteResult result) {
    if (result.degradedSegmentCount() > 0) {
      env.bus()
          .publish(
              HealContract.DAMAGE_REPORTED,
              new DamageReported(HealCause.WRITE, result.degradedSegmentCount()));
    }
  }
}
