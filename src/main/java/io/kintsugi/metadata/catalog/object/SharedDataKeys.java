package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.common.encryption.EncryptionMetadata.KEY_HEADER;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.digest.DigestCipher;
import io.vertx.sqlclient.Row;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Wraps the data key of a source for a version that shares its data.
///
/// An SSE-S3 key always gets the current generation. Copied from one short-lived version to the
/// next, an old one could escape every pass of a key retirement.
final class SharedDataKeys {
  private SharedDataKeys() {}

  /// Returns null if the source is not encrypted.
  ///
  /// @param source has the columns `key` and `data_key`
  /// @param offered what the caller has wrapped, which only it can do with a customer's key
  static @Nullable String wrapFor(String bucket, String key, Row source, @Nullable String offered) {
    var wrapped = source.getString("data_key");
    if (wrapped == null) {
      return null;
    }
    var headers = Map.of(KEY_HEADER, wrapped);
    var sourceKey = source.getString("key");
    var keys = DigestCipher.keysOfContext();
    if (sourceKey.equals(key)) {
      return DataKey.rewrap(keys, bucket, key, headers).get(KEY_HEADER);
    }
    if (EncryptionMetadata.mode(headers) == EncryptionMode.SSE_S3) {
      return requireNonNull(DataKey.open(keys, null, bucket, sourceKey, headers))
          .wrapFor(keys, null, bucket, key);
    }
    if (offered == null || wrapped.startsWith(offered)) {
      throw KintsugiException.invalid(
          "Cannot copy to %s: the source is encrypted with a customer-provided key (SSE-C). Use the"
                  .formatted(key)
              + " S3 API and send that key with the request.");
    }
    return offered;
  }
}
