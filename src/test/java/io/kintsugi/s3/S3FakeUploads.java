package io.kintsugi.s3;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.buffer.Buffer;
import java.io.ByteArrayOutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Multipart uploads in memory.
final class S3FakeUploads {
  private record Part(String etag, Buffer body, Instant created) {
    byte[] bytes() {
      return body.getBytes();
    }
  }

  private record OpenUpload(CatalogMultipartContract.Upload upload, TreeMap<Integer, Part> parts) {}

  private static final int MIN_PART_BYTES = 5 * 1024 * 1024;

  private final S3FakeCatalog catalog;
  private final Map<String, OpenUpload> uploads = new TreeMap<>();

  S3FakeUploads(S3FakeCatalog catalog) {
    this.catalog = catalog;
  }

  CatalogMultipartContract.Upload create(CatalogMultipartContract.CreateUpload request) {
    catalog.bucket(request.bucket());
    var id = "%032x".formatted(uploads.size() + 1);
    var upload =
        new CatalogMultipartContract.Upload(
            id, request.bucket(), request.key(), request.info(), Instant.now());
    uploads.put(id, new OpenUpload(upload, new TreeMap<>()));
    return upload;
  }

  private OpenUpload find(String id) {
    var open = uploads.get(id);
    if (open == null) {
      throw S3FakeCatalog.notFound("upload");
    }
    return open;
  }

  String put(String id, int number, byte[] bytes) {
    var etag = S3FakeStorage.md5(bytes);
    find(id).parts().put(number, new Part(etag, Buffer.buffer(bytes), Instant.now()));
    return etag;
  }

  CatalogMultipartContract.PartPage parts(CatalogMultipartContract.ListParts request) {
    var open = find(request.uploadId());
    var parts = new ArrayList<CatalogMultipartContract.Part>();
    open.parts()
        .tailMap(request.afterNumber(), false)
        .forEach((number, part) ->
            parts.add(
                new CatalogMultipartContract.Part(
                    number, part.bytes().length, part.etag(), part.created())));
    boolean truncated = parts.size() > request.max();
    return new CatalogMultipartContract.PartPage(
        open.upload(), truncated ? parts.subList(0, request.max()) : parts, truncated);
  }

  CatalogMultipartContract.UploadPage list(CatalogMultipartContract.ListUploads request) {
    catalog.bucket(request.bucket());
    var found =
        uploads.values().stream()
            .map(OpenUpload::upload)
            .filter(upload -> upload.bucket().equals(request.bucket()))
            .filter(upload -> upload.key().startsWith(request.prefix()))
            .toList();
    return new CatalogMultipartContract.UploadPage(found, false);
  }

  void abort(CatalogMultipartContract.AbortUpload request) {
    find(request.uploadId());
    uploads.remove(request.uploadId());
  }

  CatalogContract.CommitResult complete(CatalogMultipartContract.CompleteUpload request) {
    var open = find(request.uploadId());
    var all = new ByteArrayOutputStream();
    var digests = new ByteArrayOutputStream();
    var sizes = new ArrayList<Long>();
    for (var ref : request.parts()) {
      var part = open.parts().get(ref.number());
      if (part == null || !part.etag().equals(ref.etag())) {
        throw invalid("invalid-part");
      }
      if (part.bytes().length < MIN_PART_BYTES && sizes.size() < request.parts().size() - 1) {
        throw invalid("entity-too-small");
      }
      all.writeBytes(part.bytes());
      digests.writeBytes(HexFormat.of().parseHex(part.etag()));
      sizes.add((long) part.bytes().length);
    }
    if (request.sizeBytes() != null && request.sizeBytes() != all.size()) {
      throw invalid("size");
    }
    var uploadInfo = open.upload().info();
    var info =
        new ObjectInfo(
            all.size(),
            S3FakeStorage.md5(digests.toByteArray()) + "-" + request.parts().size(),
            uploadInfo.contentType(),
            uploadInfo.headers(),
            uploadInfo.metadata(),
            Instant.now());
    var stored =
        catalog.put(
            request.bucket(),
            request.key(),
            all.toByteArray(),
            info,
            List.copyOf(sizes),
            request.condition());
    uploads.remove(request.uploadId());
    return new CatalogContract.CommitResult(
        stored.versionId(), 1, info, catalog.publicId(request.bucket(), stored));
  }

  private static KintsugiException invalid(String what) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, "the parts are wrong", "what", what);
  }
}
