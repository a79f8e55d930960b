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
final class TwinUploads {
  private record Part(String etag, Buffer body, Instant created) {
    byte[] bytes() {
      return body.getBytes();
    }
  }

  private record Open(CatalogMultipartContract.Upload upload, TreeMap<Integer, Part> parts) {}

  private static final int PART_BYTES_MIN = 5 * 1024 * 1024;

  private final TwinCatalog catalog;
  private final Map<String, Open> uploads = new TreeMap<>();

  TwinUploads(TwinCatalog catalog) {
    this.catalog = catalog;
  }

  CatalogMultipartContract.Upload create(CatalogMultipartContract.CreateUpload ask) {
    catalog.bucket(ask.bucket());
    var id = "%032x".formatted(uploads.size() + 1);
    var upload =
        new CatalogMultipartContract.Upload(id, ask.bucket(), ask.key(), ask.info(), Instant.now());
    uploads.put(id, new Open(upload, new TreeMap<>()));
    return upload;
  }

  private Open find(String id) {
    var open = uploads.get(id);
    if (open == null) {
      throw TwinCatalog.missing("upload");
    }
    return open;
  }

  String put(String id, int number, byte[] bytes) {
    var etag = TwinStorage.md5(bytes);
    find(id).parts().put(number, new Part(etag, Buffer.buffer(bytes), Instant.now()));
    return etag;
  }

  CatalogMultipartContract.Parts parts(CatalogMultipartContract.ListParts ask) {
    var open = find(ask.uploadId());
    var parts = new ArrayList<CatalogMultipartContract.Part>();
    open.parts()
        .tailMap(ask.afterNumber(), false)
        .forEach((number, part) ->
            parts.add(
                new CatalogMultipartContract.Part(
                    number, part.bytes().length, part.etag(), part.created())));
    boolean truncated = parts.size() > ask.max();
    return new CatalogMultipartContract.Parts(
        open.upload(), truncated ? parts.subList(0, ask.max()) : parts, truncated);
  }

  CatalogMultipartContract.Uploads list(CatalogMultipartContract.ListUploads ask) {
    catalog.bucket(ask.bucket());
    var found =
        uploads.values().stream()
            .map(Open::upload)
            .filter(upload -> upload.bucket().equals(ask.bucket()))
            .filter(upload -> upload.key().startsWith(ask.prefix()))
            .toList();
    return new CatalogMultipartContract.Uploads(found, false);
  }

  void abort(CatalogMultipartContract.AbortUpload ask) {
    find(ask.uploadId());
    uploads.remove(ask.uploadId());
  }

  CatalogContract.Committed complete(CatalogMultipartContract.CompleteUpload ask) {
    var open = find(ask.uploadId());
    var all = new ByteArrayOutputStream();
    var digests = new ByteArrayOutputStream();
    var sizes = new ArrayList<Long>();
    for (var ref : ask.parts()) {
      var part = open.parts().get(ref.number());
      if (part == null || !part.etag().equals(ref.etag())) {
        throw invalid("invalid-part");
      }
      if (part.bytes().length < PART_BYTES_MIN && sizes.size() < ask.parts().size() - 1) {
        throw invalid("entity-too-small");
      }
      all.writeBytes(part.bytes());
      digests.writeBytes(HexFormat.of().parseHex(part.etag()));
      sizes.add((long) part.bytes().length);
    }
    if (ask.sizeBytes() != null && ask.sizeBytes() != all.size()) {
      throw invalid("size");
    }
    var asked = open.upload().info();
    var info =
        new ObjectInfo(
            all.size(),
            TwinStorage.md5(digests.toByteArray()) + "-" + ask.parts().size(),
            asked.contentType(),
            asked.headers(),
            asked.metadata(),
            Instant.now());
    var kept =
        catalog.put(
            ask.bucket(), ask.key(), all.toByteArray(), info, List.copyOf(sizes), ask.condition());
    uploads.remove(ask.uploadId());
    return new CatalogContract.Committed(
        kept.versionId(), 1, info, catalog.publicId(ask.bucket(), kept));
  }

  private static KintsugiException invalid(String what) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, "the parts are wrong", "what", what);
  }
}
