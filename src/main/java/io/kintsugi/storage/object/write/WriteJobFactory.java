package io.kintsugi.storage.object.write;

import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.PartialManifest.Attributes;
import io.kintsugi.core.format.PartialManifest.Upload;
import io.vertx.core.Future;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/// Validates write requests and converts them to [WriteJob]s.
public final class WriteJobFactory {
  private final RuntimeEnvironment env;
  private final KeyRing keys;

  public WriteJobFactory(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  /// Creates the job for a single-part object.
  ///
  /// @param info supplies the content type, headers, user metadata and version attributes
  public Future<WriteJob> forObject(
      String bucket,
      String key,
      long sizeBytes,
      ObjectInfo info,
      @Nullable EncryptionRequest encryption) {
    // The info of a copy may describe the encryption of its source.
    var headers = EncryptionMetadata.strip(info.headers());
    if (encryption == null) {
      return create(bucket, key, sizeBytes, info.withHeaders(headers), null, null);
    }
    var dataKey = DataKey.generate(keys, encryption, bucket, key);
    var encrypted = info.withHeaders(EncryptionMetadata.withKey(headers, dataKey.wrapped()));
    return create(bucket, key, sizeBytes, encrypted, null, dataKey);
  }

  /// A part inherits the attributes of its upload, so that every shard is self-describing.
  public Future<WriteJob> forPart(
      String bucket,
      String key,
      String uploadId,
      int number,
      long sizeBytes,
      @Nullable CustomerKey customerKey) {
    return env.bus()
        .request(CatalogMultipartContract.FIND_UPLOAD, new FindUpload(bucket, key, uploadId))
        .compose(upload ->
            create(
                bucket,
                key,
                sizeBytes,
                upload
                    .info()
                    .withHeaders(DataKey.rewrap(keys, bucket, key, upload.info().headers())),
                new PartId(uploadId, number),
                openUploadKey(bucket, key, upload.info(), customerKey)));
  }

  /// Unlike a read, a part with the wrong key is an invalid request in S3.
  private @Nullable DataKey openUploadKey(
      String bucket, String key, ObjectInfo upload, @Nullable CustomerKey customerKey) {
    try {
      return DataKey.open(keys, customerKey, bucket, key, upload.headers());
    } catch (KintsugiException e) {
      throw e.is(FailureCode.INTERNAL_ERROR)
          ? e
          : KintsugiException.invalid(
                  "The encryption parameters of the part do not match those of its upload.")
              .withCause(e);
    }
  }

  private record PartId(String uploadId, int number) {}

  private Future<WriteJob> create(
      String bucket,
      String key,
      long sizeBytes,
      ObjectInfo info,
      @Nullable PartId part,
      @Nullable DataKey dataKey) {
    if (sizeBytes < 0) {
      return Future.failedFuture(KintsugiException.invalid("The body size must not be negative"));
    }
    try {
      var upload = part == null ? null : new Upload(part.uploadId(), part.number());
      var attributes =
          Attributes.of(
              info.contentType(), VersionAttributes.toFooterHeaders(info), info.metadata());
      var created = env.clock().instant().truncatedTo(ChronoUnit.MILLIS);
      return Future.succeededFuture(
          new WriteJob(
              bucket,
              key,
              sizeBytes,
              attributes,
              upload,
              created,
              env.nanos(),
              dataKey,
              MetadataEntries.of(key, info)));
    } catch (IllegalArgumentException e) {
      return Future.failedFuture(
          KintsugiException.invalid(String.valueOf(e.getMessage())).withCause(e));
    }
  }
}
