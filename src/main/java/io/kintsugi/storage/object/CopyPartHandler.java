package io.kintsugi.storage.object;

import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.object.ObjectContract.CopyPart;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.storage.object.write.WriteJob;
import io.kintsugi.storage.object.write.WriteJobFactory;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Copies ranges of objects to the parts of uploads.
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
        .compose(job -> write(source, job))
        .map(part ->
            new PartStored(
                part.etag(),
                part.sizeBytes(),
                part.checksum(),
                entry.publicId(),
                part.encryption()));
  }

  private Future<PartStored> write(CopySource source, WriteJob job) {
    return source.write(job, algorithmOf(job), body -> writePipeline.writePart(job, body));
  }

  /// A part has the checksum algorithm of its upload.
  private static @Nullable ChecksumAlgorithm algorithmOf(WriteJob job) {
    var scheme = ChecksumScheme.fromHeaders(job.attributes().headers());
    return scheme == null ? null : scheme.algorithm();
  }
}
