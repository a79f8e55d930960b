package io.kintsugi.bench;

import static io.kintsugi.bench.RowInputs.MIB;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/// The body of a request. As in the SDKs, a small one is signed.
///
/// @param sha256 the value of `x-amz-content-sha256`
@NullMarked
record Payload(List<ByteBuffer> chunks, long sizeBytes, String sha256) {
  static final Payload EMPTY = of("");
  private static final ByteBuffer RANDOM = randomBlock(16 * MIB);

  static Payload of(String text) {
    return of(ByteBuffer.wrap(text.getBytes(UTF_8)));
  }

  static Payload of(ByteBuffer content) {
    var sha256 = HexFormat.of().formatHex(digest("SHA-256", List.of(content)));
    return new Payload(List.of(content), content.remaining(), sha256);
  }

  static Payload random(long sizeBytes) {
    if (sizeBytes < MIB) {
      return of(RANDOM.slice(0, (int) sizeBytes));
    }
    var chunks = new ArrayList<ByteBuffer>();
    for (long left = sizeBytes; left > 0; left -= RANDOM.capacity()) {
      chunks.add(RANDOM.slice(0, (int) Math.min(left, RANDOM.capacity())));
    }
    return new Payload(chunks, sizeBytes, "UNSIGNED-PAYLOAD");
  }

  /// Returns the value of `Content-MD5`.
  String md5() {
    return Base64.getEncoder().encodeToString(digest("MD5", chunks));
  }

  /// Returns the buffers of a whole request.
  ByteBuffer[] after(ByteBuffer head) {
    return Stream.concat(Stream.of(head), chunks.stream().map(ByteBuffer::duplicate))
        .toArray(ByteBuffer[]::new);
  }

  private static byte[] digest(String algorithm, List<ByteBuffer> chunks) {
    try {
      var digest = MessageDigest.getInstance(algorithm);
      chunks.forEach(chunk -> digest.update(chunk.duplicate()));
      return digest.digest();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private static ByteBuffer randomBlock(int sizeBytes) {
    var bytes = new byte[sizeBytes];
    new SplittableRandom(1).nextBytes(bytes);
    return ByteBuffer.allocateDirect(sizeBytes).put(bytes).flip();
  }
}
