package io.kintsugi.storage.object;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartReference;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.object.ObjectContract.WriteReferencedParts;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.object.write.WriteJobFactory;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.Set;

/// Replaces parts that refer to a source by parts with the same content and segments of their own.
/// Each is committed by itself, so a completion that is retried continues with the rest.
final class ReferencedPartWriter {
  private static final int PAGE_PARTS = 100;

  private final CopySource.Services services;
  private final WriteJobFactory jobFactory;
  private final WritePipeline writePipeline;

  ReferencedPartWriter(
      CopySource.Services services, WriteJobFactory jobFactory, WritePipeline writePipeline) {
    this.services = services;
    this.jobFactory = jobFactory;
    this.writePipeline = writePipeline;
  }

  Future<EmptyResponse> writeParts(WriteReferencedParts request) {
    return writeAfter(request, Set.copyOf(request.numbers()), 0);
  }

  private Future<EmptyResponse> writeAfter(
      WriteReferencedParts request, Set<Integer> numbers, int afterNumber) {
    var list =
        new ListParts(request.bucket(), request.key(), request.uploadId(), afterNumber, PAGE_PARTS);
    return services
        .readers()
        .env()
        .bus()
        .request(CatalogMultipartContract.LIST_PART_REFERENCES, list)
        .compose(page ->
            SequentialFutures.forEach(
                    page.parts().stream().filter(part -> numbers.contains(part.number())).toList(),
                    part -> writeUnlessReplaced(request, part))
                .compose(_ ->
                    page.parts().size() < PAGE_PARTS
                        ? Future.succeededFuture(new EmptyResponse())
                        : writeAfter(request, numbers, page.parts().getLast().number())));
  }

  /// The client, or an earlier attempt of the completion, may have replaced the part meanwhile.
  private Future<?> writeUnlessReplaced(WriteReferencedParts request, PartReference part) {
    return openSource(request, part)
        .compose(source ->
            jobFactory
                .forPart(
                    request.bucket(),
                    request.key(),
                    request.uploadId(),
                    part.number(),
                    part.sizeBytes(),
                    null)
                .compose(job ->
                    source.write(
                        job,
                        job.partAlgorithm(),
                        body -> writePipeline.writePart(job, body, part.partId()))))
        .recover(cause ->
            KintsugiException.from(cause).is(FailureReason.PART)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  private Future<CopySource> openSource(WriteReferencedParts request, PartReference part) {
    var range = new ByteRange(part.offset(), part.offset() + part.sizeBytes() - 1, null);
    var slice = new ByteRange.Slice(part.offset(), part.sizeBytes());
    return services
        .readers()
        .find(new FindObject(request.bucket(), request.key(), null, range, part.dataId()))
        .map(owner ->
            new CopySource(
                services, withDataKey(owner, part), slice, null, null, request.caller()));
  }

  /// The entry has the upload's key, so that no error names the source.
  private static ObjectEntry withDataKey(ObjectEntry owner, PartReference part) {
    var headers = new HashMap<>(owner.info().headers());
    headers.compute(EncryptionMetadata.KEY_HEADER, (_, _) -> part.dataKey());
    return new ObjectEntry(
        owner.bucket(),
        owner.key(),
        owner.versionId(),
        owner.info().withHeaders(headers),
        owner.segments(),
        null,
        null);
  }
}
