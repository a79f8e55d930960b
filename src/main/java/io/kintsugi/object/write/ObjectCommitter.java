package io.kintsugi.object.write;

import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.DamageReported;
import io.kintsugi.contract.ObjectContract.PartStored;
import io.kintsugi.contract.ObjectContract.Stored;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.object.support.DataPathContext;
import io.kintsugi.object.support.DeadlineRetry;
import io.vertx.core.Future;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Commits written segments to the catalog, which makes an object or part visible.
public final class ObjectCommitter {
  private static final Logger LOG = LoggerFactory.getLogger(ObjectCommitter.class);
  private static final long ASK_MILLIS_MAX = 10_000;

  private final DataPathContext shop;

  public ObjectCommitter(DataPathContext shop) {
    this.shop = shop;
  }

  public Future<Stored> commitObject(
      WriteJob job,
      ObjectDataWriter.Written written,
      WritePrecondition condition,
      WriteSession.Hold hold,
      BooleanSupplier awaited) {
    var info =
        new ObjectInfo(
            job.sizeBytes(),
            written.etag(),
            job.attributes().contentType(),
            job.attributes().headers(),
            job.attributes().metadata(),
            job.created());
    var request =
        new CommitObject(
            hold.session().sessionId(),
            job.bucket(),
            job.key(),
            written.versionId(),
            info,
            written.segments(),
            condition);
    return settle(
            job,
            hold,
            awaited,
            () -> shop.env().bus().request(CatalogContract.COMMIT_OBJECT, request, askMillis()))
        .onSuccess(_ -> hint(written))
        .map(committed ->
            new Stored(committed.versionId(), committed.info(), committed.publicId(), null));
  }

  public Future<PartStored> commitPart(
      WriteJob job,
      ObjectDataWriter.Written written,
      WriteSession.Hold hold,
      BooleanSupplier awaited) {
    var upload = Objects.requireNonNull(job.upload(), "A part commit requires an upload");
    var request =
        new CommitPart(
            hold.session().sessionId(),
            job.bucket(),
            job.key(),
            upload.id(),
            upload.part(),
            job.sizeBytes(),
            written.etag(),
            written.segments());
    return settle(
            job,
            hold,
            awaited,
            () ->
                shop.env()
                    .bus()
                    .request(CatalogMultipartContract.COMMIT_PART, request, askMillis()))
        .onSuccess(_ -> hint(written))
        .map(part -> new PartStored(part.etag(), part.sizeBytes()));
  }

  /// Commits are idempotent by write id, so they are retried until the outcome is known. After the
  /// deadline nothing is rolled back, because the commit may have succeeded. The session is retired
  /// instead, and its low-water mark never passes this write.
  private <A> Future<A> settle(
      WriteJob job, WriteSession.Hold hold, BooleanSupplier awaited, Supplier<Future<A>> commit) {
    CrashPoint.WRITE_LANDED.pass();
    var session = hold.session();
    var committed =
        awaited.getAsBoolean()
            ? DeadlineRetry.whileUnknown(
                shop.env(), shop.settings().commitMillis(), awaited, commit)
            : Future.<A>failedFuture(forsaken());
    return committed
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (DeadlineRetry.isUnknown(failure)) {
            LOG.atWarn()
                .addKeyValue("bucket", job.bucket())
                .addKeyValue("object", job.key())
                .addKeyValue("code", failure.code())
                .log("Commit outcome unknown write={} error={}", hold.first(), failure.text());
            shop.sessions().retire(session);
            return Future.failedFuture(
                KintsugiException.of(
                    FailureCode.TIMEOUT, "The commit timed out; the write may or may not have taken effect"));
          }
          hold.release();
          if ("session".equals(failure.detail("what"))) {
            shop.sessions().lose(session, failure.text());
            return Future.failedFuture(
                KintsugiException.of(
                    FailureCode.UNAVAILABLE, "The write session expired. Retry the request.", "what", "session"));
          }
          return Future.failedFuture(failure);
        })
        .onSuccess(_ -> {
          hold.release();
          CrashPoint.WRITE_COMMITTED.pass();
        });
  }

  /// An abandoned write must not commit, because its client may have written the key again.
  public static KintsugiException forsaken() {
    return KintsugiException.of(FailureCode.CANCELLED, "The client abandoned the write");
  }

  private long askMillis() {
    return Math.min(ASK_MILLIS_MAX, shop.settings().commitMillis() / 2);
  }

  private void hint(ObjectDataWriter.Written written) {
    if (written.incomplete() > 0) {
      shop.env()
          .bus()
          .publish(HealContract.DAMAGE_REPORTED, new DamageReported("write", written.incomplete()));
    }
  }
}
