package io.kintsugi.object.write;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/// The running MD5 of a body, over all its segments: it is the object's ETag. It runs beside the
/// coding, because it alone takes as long as all of that.
public final class EtagHasher {
  private final OrderedComputeQueue chain;
  private final MessageDigest md5 = newMd5();

  public EtagHasher(RuntimeEnvironment env) {
    chain = new OrderedComputeQueue(env);
  }

  /// Adds the data of a stripe, whose data cells must be full.
  Future<Void> add(StripeLayout striping, StripeBuffer stripe) {
    return chain.then(
        striping.stripeBytes(stripe.number()),
        () -> {
          for (int shard = 0; shard < striping.geometry().k(); shard++) {
            md5.update(
                stripe.blocks()[shard],
                StripeLayout.HEAD_BYTES,
                striping.dataBytes(stripe.number(), shard));
          }
          return null;
        });
  }

  /// Adds bytes that nobody changes any more.
  Future<Void> add(byte[] bytes) {
    return chain.then(
        bytes.length,
        () -> {
          md5.update(bytes);
          return null;
        });
  }

  /// Ends the sum: 32 lower-case hexadecimal digits.
  public Future<String> finish() {
    return chain.then(0, () -> HexFormat.of().formatHex(md5.digest()));
  }

  private static MessageDigest newMd5() {
    try {
      return MessageDigest.getInstance("MD5");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("this JDK has no MD5", e);
    }
  }
}
