package io.kintsugi.storage.object;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindPartDigests;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartDigests;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ReferencePart;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.object.ObjectContract.CopyPart;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.object.write.WriteJob;
import io.kintsugi.storage.object.write.WriteJobFactory;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Copies ranges of objects to the parts of uploads.
///
/// Within a bucket, a part only refers to its source, because most such uploads copy a whole object
/// and can then share its data. [ReferencedPartWriter] writes the parts of the others.
final class CopyPartHandler {
  private final CopySource.Services services;
  private final WriteJobFactory jobFactory;
  private final WritePipeline writePipeline;

  CopyPartHandler(
      CopySource.Services services, WriteJobFactory jobFactory, WritePipeline writePipeline) {
    this.services = services;
    this.jobFactory = jobFactory;
    this.writePipeline = writePipeline;
  }

  Future<PartStored> copyPart(CopyPart request) {
    var stored =
        services
            .readers()
            .find(
                request.sourceBucket(),
                request.sourceKey(),
                request.sourceVersionId(),
                request.range())
            .compose(entry -> CopySource.requireMatch(entry, request.sourceCondition()))
            .compose(entry -> copyPart(request, entry));
    return services.tracker().track(request.requestId(), stored);
  }

  private Future<PartStored> copyPart(CopyPart request, ObjectEntry entry) {
    long sizeBytes = entry.info().sizeBytes();
    request.range().requireWithin(sizeBytes);
    var source =
        new CopySource(
            services,
            entry,
            request.range().resolve(sizeBytes),
            request.sourceCustomerKey(),
            request.requestId(),
            request.caller());
    return jobFactory
        .forPart(
            request.bucket(),
            request.key(),
            request.uploadId(),
            request.number(),
            source.range().lengthBytes(),
            request.customerKey())
        .compose(job ->
            SharedClassCheck.allows(writePipeline, entry, job)
                .compose(sameClass ->
                    sameClass && canReference(entry, job)
                        ? reference(request, source, job)
                        : write(source, job)))
        .map(part ->
            new PartStored(
                part.etag(),
                part.sizeBytes(),
                part.checksum(),
                entry.publicId(),
                part.encryption()));
  }

  private Future<PartStored> write(CopySource source, WriteJob job) {
    return source.write(job, job.partAlgorithm(), body -> writePipeline.writePart(job, body));
  }

  /// A completion lacks the customer key that it might need to write the part.
  private boolean canReference(ObjectEntry source, WriteJob job) {
    var encryption = EncryptionMetadata.mode(source.info().headers());
    return source.bucket().equals(job.bucket())
        && encryption == EncryptionMetadata.mode(job.attributes().headers())
        && encryption != EncryptionMode.SSE_C
        && !writePipeline.isPacked(source.info().sizeBytes());
  }

  /// A source that has just been deleted or overwritten can still be read and written.
  private Future<PartStored> reference(CopyPart request, CopySource source, WriteJob job) {
    var entry = source.entry();
    var random = services.readers().env().random();
    var encryption = EncryptionMetadata.mode(entry.info().headers());
    return findDigests(source, job.partAlgorithm())
        .map(digests ->
            new ReferencePart(
                new FindUpload(request.bucket(), request.key(), request.uploadId()),
                request.number(),
                new WriteId(random.nextLong(), random.nextLong()).toString(),
                entry.key(),
                entry.versionId(),
                source.range().offset(),
                source.range().lengthBytes(),
                requireNonNull(digests.etag()),
                digests.checksum()))
        .compose(part -> writePipeline.reference(part, source::isCallerWaiting))
        .map(part ->
            new PartStored(part.etag(), part.sizeBytes(), part.checksum(), null, encryption))
        .recover(cause ->
            KintsugiException.from(cause).is(FailureReason.SOURCE)
                ? write(source, job)
                : Future.failedFuture(cause));
  }

  /// Reads the range only for what the catalog does not know.
  private Future<PartDigests> findDigests(
      CopySource source, @Nullable ChecksumAlgorithm algorithm) {
    return findKnownDigests(source)
        .compose(known -> {
          var stored = known.checksum();
          var checksum =
              stored != null && stored.checksum().algorithm() == algorithm ? stored : null;
          var missing = checksum == null ? algorithm : null;
          if (known.etag() != null && missing == null) {
            return Future.succeededFuture(new PartDigests(known.etag(), checksum));
          }
          return source
              .digest(known.etag() == null, missing, null)
              .map(read ->
                  new PartDigests(
                      known.etag() == null ? read.md5() : known.etag(),
                      checksum == null ? read.checksum() : checksum));
        });
  }

  private Future<PartDigests> findKnownDigests(CopySource source) {
    var range = source.range();
    var md5 = source.knownMd5();
    if (md5 != null) {
      var whole = ObjectChecksum.fromHeaders(source.entry().info().headers());
      var checksum = whole == null ? null : new BodyChecksum(whole, range.lengthBytes());
      return Future.succeededFuture(new PartDigests(md5, checksum));
    }
    var find = new FindPartDigests(source.entry().versionId(), range.offset(), range.lengthBytes());
    return services.readers().env().bus().request(CatalogMultipartContract.FIND_PART_DIGESTS, find);
  }
}
