package io.kintsugi.storage.importer.copy;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.checksum.ChecksumCalculator;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.FindContent;
import io.kintsugi.contract.importer.CatalogImportContract.ImportDeleteMarker;
import io.kintsugi.contract.importer.CatalogImportContract.ImportedMarker;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ChecksumType;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.CreateDataKey;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.contract.object.ObjectContract.PutObject;
import io.kintsugi.contract.object.ObjectContract.PutPart;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceMetadata;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Streams one version from the source, into the ordinary write path or only through a digest.
///
/// The catalog compares the ETag that the write path has computed with the source's, so data that
/// was damaged on the way is never committed.
public final class VersionTransfer {
  private static final String CALLER = "import";
  private static final int CONCURRENT_PARTS = 4;

  private final BucketContext bucket;
  private final CopyContext context;
  private final SourceBucket source;
  private final SourceVersion version;

  /// What was stored, by part number.
  private final Map<Integer, ContentCrc> received = new TreeMap<>();

  private boolean verified;

  public VersionTransfer(BucketContext bucket, SourceVersion version) {
    this.bucket = bucket;
    this.version = version;
    context = bucket.context();
    source = bucket.source();
  }

  /// Makes the version the current one of its key, and returns its internal id.
  ///
  /// @param predecessor the internal id of the key's current version, or null if it has none
  public Future<String> copy(@Nullable String predecessor) {
    return copy(predecessor, Map.of());
  }

  /// Like [#copy(String)], and gives the copy these [ImportAttributes] too.
  public Future<String> copy(@Nullable String predecessor, Map<String, String> marks) {
    var identity = new HashMap<>(marks);
    identity.put(ImportAttributes.ID, version.id());
    identity.put(ImportAttributes.SOURCE, context.sourceId());
    identity.put(ImportAttributes.MODIFIED, version.modified().toString());
    if (predecessor != null) {
      identity.put(ImportAttributes.PREDECESSOR, predecessor);
    }
    if (version.isMarker()) {
      return context
          .request(
              CatalogImportContract.IMPORT_DELETE_MARKER,
              new ImportDeleteMarker(bucket.name(), version.key(), identity))
          .map(ImportedMarker::versionId);
    }
    return context.restoresLocalContent()
        ? shareLocalContent(identity)
            .compose(id -> id.map(Future::succeededFuture).orElseGet(() -> copyData(identity)))
        : copyData(identity);
  }

  /// Returns the id of the copy, unless the key has no suitable version.
  private Future<Optional<String>> shareLocalContent(Map<String, String> identity) {
    var search =
        new FindContent(
            bucket.name(), version.key(), version.sizeBytes(), requireNonNull(version.etag()));
    return context
        .request(CatalogImportContract.FIND_CONTENT, search)
        .compose(found -> {
          var id = found.versionId();
          var info = found.info();
          return id == null || info == null
              ? Future.succeededFuture(Optional.empty())
              : describe().compose(metadata -> share(id, info, metadata, identity));
        });
  }

  /// The data stays in its storage class.
  private Future<Optional<String>> share(
      String sourceId, ObjectInfo local, SourceMetadata metadata, Map<String, String> identity) {
    if (encryption(metadata) != null && !EncryptionMetadata.isEncrypted(local.headers())) {
      return Future.succeededFuture(Optional.empty());
    }
    var attributes = attributes(identity, metadata, true);
    attributes.remove(VersionAttributes.STORAGE_CLASS);
    var random = context.env().random();
    var id = new WriteId(random.nextLong(), random.nextLong()).toString();
    var copy = new ClientCopy(id, metadata.forDataOf(local, attributes), WritePrecondition.NONE);
    var shared =
        new SharedVersion(
            version.key(), sourceId, identity.get(ImportAttributes.PREDECESSOR), copy);
    return context
        .request(
            CatalogRetainedContract.SHARE_VERSIONS,
            new ShareVersions(bucket.name(), List.of(shared), /* restore= */ true))
        .map(done -> Optional.ofNullable(done.results().getFirst().committed()).map(_ -> id));
  }

  private Future<String> copyData(Map<String, String> identity) {
    return (version.parts() > 0 ? copyInParts(identity) : copyWhole(identity))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          return Future.failedFuture(
              failure.is(FailureReason.CHECKSUM_MISMATCH) ? corrupt(failure.text()) : cause);
        });
  }

  /// Returns the parts that a successful [#copy] has stored. Returns none unless the source's ETag
  /// has confirmed them.
  public List<ContentCrc> verifiedParts() {
    return verified ? List.copyOf(received.values()) : List.of();
  }

  private Future<String> copyWhole(Map<String, String> identity) {
    received.clear();
    return download(
        0,
        download ->
            source
                .describe(version, download.response(), true)
                .compose(metadata -> put(download, metadata, identity)));
  }

  private Future<String> put(
      SourceBucket.Download download, SourceMetadata metadata, Map<String, String> identity) {
    boolean whole = version.parts() == 0;
    var sink = context.env().streams().offer();
    var given = metadata.checksum();
    // MinIO gives the single-part copy of a multipart object the composite checksum of the
    // original.
    boolean ofParts =
        given != null && (whole ? given.type() == ChecksumType.COMPOSITE : isComposite(given));
    var expected = ofParts ? null : given;
    var algorithm = expected == null ? null : expected.algorithm();
    var request =
        new PutObject(
            bucket.name(),
            version.key(),
            version.sizeBytes(),
            metadata.contentType(),
            StoredHeaders.withPendingChecksum(metadata.headers(), algorithm),
            metadata.metadata(),
            WritePrecondition.NONE,
            sink.offer(),
            attributes(identity, metadata, whole && metadata.hasDigestEtag(version)),
            encryption(metadata),
            CALLER,
            null,
            null);
    return store(
            1,
            download,
            version.sizeBytes(),
            sink,
            context.env().bus().requestWithBody(sink, ObjectContract.PUT_OBJECT, request),
            algorithm,
            expected)
        .map(stored -> noteEtag(stored.versionId(), stored.info()));
  }

  private static boolean isComposite(ObjectChecksum checksum) {
    return checksum.type() == ChecksumType.COMPOSITE
        || !checksum.algorithm().supports(ChecksumType.FULL_OBJECT);
  }

  private Map<String, String> attributes(
      Map<String, String> identity, SourceMetadata metadata, boolean verifiable) {
    verified = verifiable;
    var attributes = new HashMap<>(identity);
    attributes.putAll(metadata.attributes());
    var state = ImportAttributes.stateOf(metadata.attributes());
    if (!state.isEmpty()) {
      attributes.put(ImportAttributes.STATE, state);
    }
    attributes.put(
        verifiable ? ImportAttributes.EXPECTED_ETAG : ImportAttributes.ETAG,
        requireNonNull(version.etag()));
    return attributes;
  }

  private @Nullable EncryptionRequest encryption(SourceMetadata metadata) {
    return bucket.encrypts() || !metadata.encryption().isEmpty() ? EncryptionRequest.SSE_S3 : null;
  }

  private String noteEtag(String versionId, ObjectInfo stored) {
    if (!stored.etag().equals(version.etag())) {
      bucket.report(
          ImportIssueCode.NEW_ETAG,
          version.key(),
          version.id(),
          "Its ETag cannot be computed from its content, and has changed.");
    }
    return versionId;
  }

  /// Falls back on a single part if the source does not reveal the original ones.
  private Future<String> copyInParts(Map<String, String> identity) {
    return servesParts()
        .compose(served -> served ? upload(identity) : copyWhole(identity))
        .recover(cause ->
            SourceBucket.hasStatus(cause, 400, 416)
                    || KintsugiException.from(cause).is(FailureReason.ENTITY_TOO_SMALL)
                ? copyWhole(identity)
                : Future.failedFuture(cause));
  }

  private Future<Boolean> servesParts() {
    if (version.parts() == 1) {
      return Future.succeededFuture(true);
    }
    return source
        .head(version, 1)
        .map(part -> part.header("x-amz-mp-parts-count").equals(Integer.toString(version.parts())))
        .recover(cause ->
            SourceBucket.hasStatus(cause, 400, 416, 501)
                ? Future.succeededFuture(false)
                : Future.failedFuture(cause));
  }

  private Future<String> upload(Map<String, String> identity) {
    return describe()
        .compose(metadata ->
            createUpload(metadata, identity)
                .compose(upload ->
                    uploadParts(upload, metadata).recover(cause -> abort(upload, cause))));
  }

  public Future<SourceMetadata> describe() {
    return source.head(version, 0).compose(response -> source.describe(version, response, false));
  }

  private Future<Upload> createUpload(SourceMetadata metadata, Map<String, String> identity) {
    var headers = new HashMap<>(metadata.headers());
    var checksum = metadata.checksum();
    if (checksum != null) {
      var type = isComposite(checksum) ? ChecksumType.COMPOSITE : ChecksumType.FULL_OBJECT;
      headers.putAll(new ChecksumScheme(checksum.algorithm(), type).toHeaders());
    }
    var encryption = encryption(metadata);
    Future<Map<String, String>> withKey =
        encryption == null
            ? Future.succeededFuture(headers)
            : context
                .request(
                    ObjectContract.CREATE_DATA_KEY,
                    new CreateDataKey(bucket.name(), version.key(), encryption))
                .map(key -> EncryptionMetadata.withKey(headers, key.value()));
    return withKey.compose(stored -> {
      var info =
          new ObjectInfo(
              0,
              "",
              metadata.contentType(),
              stored,
              metadata.metadata(),
              context.env().clock().instant(),
              attributes(identity, metadata, metadata.hasDigestEtag(version)));
      return context.request(
          CatalogMultipartContract.CREATE_UPLOAD,
          new CreateUpload(bucket.name(), version.key(), info));
    });
  }

  private Future<String> uploadParts(Upload upload, SourceMetadata metadata) {
    var checksum = metadata.checksum();
    var parts = new TreeMap<Integer, PartRef>();
    var numbers = IntStream.rangeClosed(1, version.parts()).boxed().toList();
    long[] storedBytes = {0};
    return TaskLimiter.forEach(
            numbers,
            CONCURRENT_PARTS,
            number ->
                context
                    .retry(() ->
                        putPart(upload, number, checksum == null ? null : checksum.algorithm()))
                    .map(part -> {
                      storedBytes[0] += part.sizeBytes();
                      if (storedBytes[0] > version.sizeBytes()) {
                        throw corrupt("Its parts are larger than the listed size");
                      }
                      parts.put(number, new PartRef(number, part.etag(), part.checksum()));
                      return part;
                    }))
        .compose(_ ->
            context.request(
                CatalogMultipartContract.COMPLETE_UPLOAD,
                new CompleteUpload(
                    bucket.name(),
                    version.key(),
                    upload.uploadId(),
                    List.copyOf(parts.values()),
                    WritePrecondition.NONE,
                    version.sizeBytes(),
                    metadata.hasDigestEtag(version) ? null : checksum,
                    null,
                    true)))
        .map(committed -> noteEtag(committed.versionId(), committed.info()));
  }

  private Future<PartStored> putPart(
      Upload upload, int number, @Nullable ChecksumAlgorithm algorithm) {
    boolean only = version.parts() == 1;
    return download(
        only ? 0 : number,
        download -> {
          long sizeBytes = only ? version.sizeBytes() : download.response().contentLength();
          var sink = context.env().streams().offer();
          var request =
              new PutPart(
                  bucket.name(),
                  version.key(),
                  upload.uploadId(),
                  number,
                  sizeBytes,
                  sink.offer(),
                  null,
                  CALLER,
                  null);
          var stored = context.env().bus().requestWithBody(sink, ObjectContract.PUT_PART, request);
          return store(number, download, sizeBytes, sink, stored, algorithm, null);
        });
  }

  /// An upload that remains is aborted by the next attempt.
  private Future<String> abort(Upload upload, Throwable cause) {
    return context
        .request(
            CatalogMultipartContract.ABORT_UPLOAD,
            new AbortUpload(bucket.name(), version.key(), upload.uploadId()))
        .transform(_ -> Future.failedFuture(cause));
  }

  private <T> Future<T> download(int part, Function<SourceBucket.Download, Future<T>> consumer) {
    return bucket.transfer(
        version.sizeBytes(),
        () -> {
          context.requireActive();
          return source
              .get(version, part)
              .compose(download ->
                  context
                      .stoppable(
                          Future.succeededFuture(download).compose(consumer), download::close)
                      .andThen(_ -> download.close()));
        });
  }

  /// Sends a download to the sink, and returns the response to the request that carries it.
  private <T> Future<T> store(
      int partNumber,
      SourceBucket.Download download,
      long sizeBytes,
      ByteStreamSink sink,
      Future<T> response,
      @Nullable ChecksumAlgorithm algorithm,
      @Nullable ObjectChecksum expected) {
    var calculator = new ChecksumCalculator(context.env(), algorithm);
    var crc = new ContentCrc();
    received.put(partNumber, crc);
    Function<Buffer, Future<?>> send =
        bytes -> {
          crc.update(bytes);
          return calculator.update(bytes).compose(_ -> sink.write(bytes));
        };
    var sent =
        read(download, sizeBytes, send)
            .map(_ -> {
              var checksum = calculator.finish();
              if (expected != null && !expected.equals(BodyChecksum.checksumOf(checksum))) {
                throw corrupt("The received data does not match its checksum");
              }
              sink.endWithTrailer(BodyChecksum.encode(checksum));
              return sink;
            })
            .onFailure(cause -> sink.abort(KintsugiException.from(cause)));
    // The write path's error says more than that of the stream, unless the source is to blame.
    var outcome =
        Future.join(sent, response)
            .transform(_ ->
                sent.failed() && isOfSource(sent.cause())
                    ? Future.<T>failedFuture(sent.cause())
                    : response);
    return context.stoppable(outcome, () -> sink.abort(context.stop()));
  }

  private static boolean isOfSource(Throwable cause) {
    var code = ImportFailures.issueOf(KintsugiException.from(cause));
    return code == ImportIssueCode.UNREADABLE || code == ImportIssueCode.CORRUPT;
  }

  /// Passes exactly `sizeBytes` to the consumer, at the allowed rate.
  private Future<Void> read(
      SourceBucket.Download download, long sizeBytes, Function<Buffer, Future<?>> consumer) {
    long[] remainingBytes = {sizeBytes};
    return SequentialFutures.repeat(() -> {
      context.requireActive();
      return source
          .read(download)
          .compose(bytes -> {
            int length = bytes.length();
            remainingBytes[0] -= length;
            if (length == 0 ? remainingBytes[0] != 0 : remainingBytes[0] < 0) {
              throw corrupt("The received data does not have the listed size");
            }
            return length == 0
                ? Future.succeededFuture(false)
                : context.throttle(length).compose(_ -> consumer.apply(bytes).map(true));
          });
    });
  }

  /// Downloads the version and returns the ETag that it would have with these parts.
  public Future<String> computeEtag(List<Long> partSizes) {
    var etag = new EtagCalculator(partSizes);
    return download(
            0,
            download ->
                read(
                    download,
                    version.sizeBytes(),
                    bytes -> context.env().compute(() -> etag.update(bytes))))
        .map(_ -> etag.finish());
  }

  /// Fails like [#copy] would because of the source, but stores nothing.
  Future<?> requireIntact() {
    if (version.isMarker()) {
      return Future.succeededFuture();
    }
    return describe()
        .compose(metadata ->
            readPartSizes()
                .compose(partSizes ->
                    computeEtag(partSizes)
                        .map(etag -> {
                          if (metadata.hasDigestEtag(version)
                              && partSizes.size() == version.parts()
                              && !etag.equals(version.etag())) {
                            throw corrupt("The received data does not match its ETag");
                          }
                          return etag;
                        })));
  }

  private Future<List<Long>> readPartSizes() {
    if (version.parts() < 2) {
      return Future.succeededFuture(Collections.nCopies(version.parts(), version.sizeBytes()));
    }
    var sizes = new ArrayList<Long>();
    return servesParts()
        .compose(served ->
            SequentialFutures.forEach(
                IntStream.rangeClosed(1, served ? version.parts() : 0).boxed().toList(),
                number ->
                    source
                        .head(version, number)
                        .onSuccess(part -> sizes.add(part.contentLength()))))
        .map(sizes);
  }

  private static KintsugiException corrupt(String problem) {
    return ImportFailures.retryable(ImportIssueCode.CORRUPT, problem + ".");
  }
}
