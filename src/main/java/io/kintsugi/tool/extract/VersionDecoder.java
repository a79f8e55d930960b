package io.kintsugi.tool.extract;

import io.kintsugi.common.encryption.CipherLayout;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.core.KintsugiException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Produces the content of an object version from its segments.
final class VersionDecoder {
  private final OriginSet origins;
  private final StoreIndex index;
  private final List<CustomerKey> customerKeys;

  /// Receives the content, possibly several times.
  interface Output extends SegmentDecoder.Sink {
    /// Discards what was written.
    void restart();
  }

  VersionDecoder(OriginSet origins, StoreIndex index, List<CustomerKey> customerKeys) {
    this.origins = origins;
    this.index = index;
    this.customerKeys = customerKeys;
  }

  void decode(String bucket, String key, IndexedVersion version, Output output)
      throws NotRestoredException {
    var info = version.info();
    var dataKey = openKey(bucket, key, info.headers());
    var segments = index.segmentsOf(version);
    CipherLayout cipherLayout;
    try {
      cipherLayout = dataKey == null ? null : EncryptionMetadata.layout(info);
    } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
      throw new NotRestoredException(
          ExtractListener.Reason.DATA_MISSING, "its list of parts is invalid", e);
    }
    long storedBytes = cipherLayout == null ? info.sizeBytes() : cipherLayout.storedBytes();
    if (segments.stream().mapToLong(writes -> writes.getFirst().sizeBytes()).sum() != storedBytes) {
      throw new NotRestoredException(
          ExtractListener.Reason.DATA_MISSING, "a segment or part is missing");
    }
    // Each write of a segment gets two attempts; the second avoids shards with a wrong hash.
    var attempts = new int[segments.size()];
    while (true) {
      var sink =
          dataKey == null || cipherLayout == null
              ? output
              : new DecryptingSink(dataKey, cipherLayout, output);
      int number = 0;
      try {
        for (; number < segments.size(); number++) {
          try (var decoder =
              new SegmentDecoder(origins, segments.get(number).get(attempts[number] / 2))) {
            decoder.decode(sink, attempts[number] % 2 == 1);
          }
        }
        return;
      } catch (NotRestoredException e) {
        if (++attempts[number] == 2 * segments.get(number).size()) {
          throw e;
        }
        output.restart();
      }
    }
  }

  /// Returns whether all stored bytes can be read, without decrypting them.
  boolean isReadable(IndexedVersion version) {
    return index.segmentsOf(version).stream()
        .allMatch(writes ->
            writes.stream().anyMatch(write -> isReadable(write, false) || isReadable(write, true)));
  }

  private boolean isReadable(SegmentWrite write, boolean hashFirst) {
    try (var decoder = new SegmentDecoder(origins, write)) {
      decoder.decode((_, _, _) -> {}, hashFirst);
      return true;
    } catch (NotRestoredException _) {
      return false;
    }
  }

  private @Nullable DataKey openKey(String bucket, String key, Map<String, String> headers)
      throws NotRestoredException {
    var mode = EncryptionMetadata.mode(headers);
    var keys = origins.keys();
    if (mode == null) {
      return null;
    }
    if (mode == EncryptionMode.SSE_C) {
      for (var customerKey : customerKeys) {
        try {
          return DataKey.openWithCustomerKey(customerKey, bucket, key, headers);
        } catch (KintsugiException | IllegalArgumentException | IndexOutOfBoundsException _) {
          // Nothing records which key belongs to the object, so each is tried.
        }
      }
      throw new NotRestoredException(
          ExtractListener.Reason.KEY_MISSING,
          "it is encrypted with SSE-C; supply its key with --customer-key-file");
    }
    if (keys == null) {
      throw new NotRestoredException(
          ExtractListener.Reason.KEY_MISSING,
          "it is encrypted with SSE-S3; supply the cluster key with --key-file");
    }
    try {
      return DataKey.open(keys, null, bucket, key, headers);
    } catch (KintsugiException e) {
      throw new NotRestoredException(
          ExtractListener.Reason.KEY_MISSING, "it is encrypted with another cluster key", e);
    }
  }
}
