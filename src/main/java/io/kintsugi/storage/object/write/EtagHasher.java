package io.kintsugi.storage.object.write;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import java.security.MessageDigest;
import java.util.HexFormat;

/// Computes the MD5 ETag of a body across its segments. It runs in parallel with erasure coding,
/// which takes about as long.
public final class EtagHasher {
  private final OrderedComputeQueue queue;
  private final MessageDigest md5 = Digests.newDigest("MD5");
  private final boolean enabled;

  public EtagHasher(RuntimeEnvironment env) {
    this(env, true);
  }

  /// @param enabled false to ignore all data, if the ETag is computed elsewhere
  EtagHasher(RuntimeEnvironment env, boolean enabled) {
    queue = new OrderedComputeQueue(env);
    this.enabled = enabled;
  }

  /// Hashes the data cells of a completely filled stripe.
  Future<Void> add(StripeLayout stripeLayout, StripeBuffer stripe) {
    if (!enabled) {
      return Future.succeededFuture();
    }
    return queue.submit(
        stripeLayout.stripeBytes(stripe.number()),
        () -> {
          for (int shard = 0; shard < stripeLayout.geometry().k(); shard++) {
            md5.update(
                stripe.blocks()[shard],
                StripeLayout.BLOCK_HEADER_BYTES,
                stripeLayout.dataBytes(stripe.number(), shard));
          }
          return null;
        });
  }

  /// Hashes an array, which must not be modified afterwards.
  Future<Void> add(byte[] bytes) {
    if (!enabled) {
      return Future.succeededFuture();
    }
    return queue.submit(
        bytes.length,
        () -> {
          md5.update(bytes);
          return null;
        });
  }

  /// Returns the MD5 as 32 lower-case hex digits.
  public Future<String> finish() {
    return queue.submit(0, () -> HexFormat.of().formatHex(md5.digest()));
  }
}
