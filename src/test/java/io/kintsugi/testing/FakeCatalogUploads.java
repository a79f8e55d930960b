package io.kintsugi.testing;

import static io.kintsugi.testing.InMemoryCatalog.handle;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.checksum.MultipartChecksum;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Part;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartPage;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadPage;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.buffer.Buffer;
import java.io.ByteArrayOutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/// The multipart uploads of [InMemoryCatalog]. Confined to the event loop that registered it.
public final class FakeCatalogUploads {
  private record StoredPart(
      String etag,
      long sizeBytes,
      Buffer body,
      Instant created,
      @Nullable BodyChecksum checksum,
      List<Segment> segments) {
    byte[] bytes() {
      return body.getBytes();
    }
  }

  private record OpenUpload(Upload upload, TreeMap<Integer, StoredPart> parts) {}

  private record Completion(List<PartRef> parts, CommitResult result) {}

  private static final int MIN_PART_BYTES = 5 * 1024 * 1024;

  private final InMemoryCatalog catalog;
  private final Map<String, OpenUpload> uploads = new TreeMap<>();

  public final List<CommitPart> committedParts = new CopyOnWriteArrayList<>();
  private final Set<String> aborted = new HashSet<>();
  private final Map<String, Completion> completed = new HashMap<>();
  private final Map<String, Part> partsByWriteId = new HashMap<>();
  private long lastId;

  FakeCatalogUploads(InMemoryCatalog catalog) {
    this.catalog = catalog;
  }

  void register(MessageBus bus) {
    handle(bus, CatalogMultipartContract.CREATE_UPLOAD, this::create);
    handle(
        bus,
        CatalogMultipartContract.FIND_UPLOAD,
        request -> find(request.bucket(), request.key(), request.uploadId()).upload());
    handle(bus, CatalogMultipartContract.COMMIT_PART, this::commitPart);
    handle(bus, CatalogMultipartContract.LIST_PARTS, this::parts);
    handle(bus, CatalogMultipartContract.LIST_UPLOADS, this::list);
    handle(bus, CatalogMultipartContract.COMPLETE_UPLOAD, this::complete);
    handle(bus, CatalogMultipartContract.ABORT_UPLOAD, this::abort);
  }

  public void add(Upload upload) {
    uploads.put(upload.uploadId(), new OpenUpload(upload, new TreeMap<>()));
  }

  private Part commitPart(CommitPart request) {
    return partsByWriteId.computeIfAbsent(
        request.segments().getFirst().writeId(), _ -> addPart(request));
  }

  private Part addPart(CommitPart request) {
    var open = find(request.bucket(), request.key(), request.uploadId());
    request.segments().forEach(segment -> catalog.requireCanCommit(request.sessionId(), segment));
    catalog.objects.remember(request.segments());
    var part =
        new StoredPart(
            request.etag(),
            request.sizeBytes(),
            Buffer.buffer(),
            Instant.now(),
            request.checksum(),
            request.segments());
    open.parts().put(request.number(), part);
    committedParts.add(request);
    return new Part(
        request.number(),
        part.sizeBytes(),
        part.etag(),
        part.created(),
        BodyChecksum.checksumOf(part.checksum()));
  }

  private Upload create(CreateUpload request) {
    catalog.objects.bucket(request.bucket());
    var id = "%032x".formatted(++lastId);
    var upload = new Upload(id, request.bucket(), request.key(), request.info(), Instant.now());
    add(upload);
    return upload;
  }

  private OpenUpload find(String bucket, String key, String id) {
    var open = find(id);
    if (!open.upload().bucket().equals(bucket) || !open.upload().key().equals(key)) {
      throw FakeCatalogObjects.notFound("upload");
    }
    return open;
  }

  private OpenUpload find(String id) {
    var open = uploads.get(id);
    if (open == null) {
      throw FakeCatalogObjects.notFound("upload");
    }
    return open;
  }

  public String put(String id, int number, byte[] bytes, @Nullable BodyChecksum checksum) {
    var etag = md5(bytes);
    find(id)
        .parts()
        .put(
            number,
            new StoredPart(
                etag, bytes.length, Buffer.buffer(bytes), Instant.now(), checksum, List.of()));
    return etag;
  }

  private PartPage parts(ListParts request) {
    var open = find(request.bucket(), request.key(), request.uploadId());
    var parts = new ArrayList<Part>();
    open.parts()
        .tailMap(request.afterNumber(), false)
        .forEach((number, part) ->
            parts.add(
                new Part(
                    number,
                    part.sizeBytes(),
                    part.etag(),
                    part.created(),
                    BodyChecksum.checksumOf(part.checksum()))));
    boolean truncated = parts.size() > request.max();
    return new PartPage(
        open.upload(), truncated ? parts.subList(0, request.max()) : parts, truncated);
  }

  private UploadPage list(ListUploads request) {
    catalog.objects.bucket(request.bucket());
    var found =
        uploads.values().stream()
            .map(OpenUpload::upload)
            .filter(upload -> upload.bucket().equals(request.bucket()))
            .filter(upload -> upload.key().startsWith(request.prefix()))
            .toList();
    return new UploadPage(found, false);
  }

  private EmptyResponse abort(AbortUpload request) {
    if (!aborted.contains(request.uploadId())) {
      find(request.bucket(), request.key(), request.uploadId());
      uploads.remove(request.uploadId());
      aborted.add(request.uploadId());
    }
    return new EmptyResponse();
  }

  void abortAll(String bucket) {
    uploads.values().removeIf(open -> open.upload().bucket().equals(bucket));
  }

  boolean hasSegment(String writeId) {
    return uploads.values().stream()
        .flatMap(open -> open.parts().values().stream())
        .flatMap(part -> part.segments().stream())
        .anyMatch(segment -> segment.writeId().equals(writeId));
  }

  private CommitResult complete(CompleteUpload request) {
    var previous = completed.get(request.uploadId());
    if (previous != null && previous.parts().equals(request.parts())) {
      return previous.result();
    }
    var open = find(request.bucket(), request.key(), request.uploadId());
    var all = new ByteArrayOutputStream();
    var digests = new ByteArrayOutputStream();
    var sizes = new ArrayList<Long>();
    var segments = new ArrayList<Segment>();
    long offset = 0;
    var numbers = request.parts().stream().map(PartRef::number).toList();
    if (numbers.isEmpty()) {
      throw invalid("invalid-part");
    }
    if (!numbers.equals(List.copyOf(new TreeSet<>(numbers)))) {
      throw invalid("invalid-part-order");
    }
    for (var ref : request.parts()) {
      var part = open.parts().get(ref.number());
      if (part == null || !part.etag().equals(ref.etag())) {
        throw invalid("invalid-part");
      }
      if (part.sizeBytes() < MIN_PART_BYTES && sizes.size() < request.parts().size() - 1) {
        throw invalid("entity-too-small");
      }
      all.writeBytes(part.bytes());
      digests.writeBytes(HexFormat.of().parseHex(part.etag()));
      sizes.add(part.sizeBytes());
      for (var segment : part.segments()) {
        segments.add(FakeCatalogObjects.at(segment, segments.size(), offset));
        offset += segment.sizeBytes();
      }
    }
    long totalBytes = sizes.stream().mapToLong(Long::longValue).sum();
    if (request.sizeBytes() != null && request.sizeBytes() != totalBytes) {
      throw invalid("size");
    }
    var uploadInfo = open.upload().info();
    var checksum =
        MultipartChecksum.resolve(
            request,
            ChecksumScheme.fromHeaders(uploadInfo.headers()),
            number -> Objects.requireNonNull(open.parts().get(number)).checksum());
    var info =
        new ObjectInfo(
            totalBytes,
            md5(digests.toByteArray()) + "-" + request.parts().size(),
            uploadInfo.contentType(),
            StoredHeaders.withChecksum(uploadInfo.headers(), checksum),
            uploadInfo.metadata(),
            Instant.now(),
            uploadInfo.attributes());
    var stored =
        catalog.objects.put(
            request.bucket(),
            request.key(),
            all.toByteArray(),
            segments,
            info,
            List.copyOf(sizes),
            request.condition());
    uploads.remove(request.uploadId());
    var result =
        new CommitResult(
            stored.versionId(), 1, info, catalog.objects.publicId(request.bucket(), stored));
    completed.put(request.uploadId(), new Completion(request.parts(), result));
    return result;
  }

  private static KintsugiException invalid(String what) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, "the parts are wrong", "what", what);
  }

  private static String md5(byte[] bytes) {
    return HexFormat.of().formatHex(Digests.newDigest("MD5").digest(bytes));
  }
}
