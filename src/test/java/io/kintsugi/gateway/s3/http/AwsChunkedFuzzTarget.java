package io.kintsugi.gateway.s3.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.gateway.s3.auth.ChunkSigner;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.testing.FuzzTarget;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Fuzzes the `aws-chunked` decoder in all modes. The result must not depend on how the body is
/// split, and signed chunks must decode to nothing but the signed payload.
public final class AwsChunkedFuzzTarget implements FuzzTarget {
  private static final String PAYLOAD = "hello";
  private static final String TRAILER = "x-amz-checksum-crc32:NhCmhg==";
  private static final ChunkSigner SIGNER = new ChunkSigner(new byte[32], "time", "scope", "seed");

  @Override
  public List<String> seeds() {
    var first = SIGNER.signChunk("seed", Digests.sha256Hex(PAYLOAD));
    var last = SIGNER.signChunk(first, Digests.EMPTY_SHA256);
    var chunks =
        "5;chunk-signature=%s\r\n%s\r\n0;chunk-signature=%s\r\n".formatted(first, PAYLOAD, last);
    var trailerSignature = SIGNER.signTrailer(last, Digests.sha256Hex(TRAILER + "\n"));
    return List.of(
        "2\r\nhe\r\n3\r\nllo\r\n0\r\n" + TRAILER + "\r\n\r\n",
        chunks + "\r\n",
        chunks + TRAILER + "\r\nx-amz-trailer-signature:" + trailerSignature + "\r\n\r\n");
  }

  @Override
  public boolean accepts(byte[] input) {
    return List.of(
            accepts(input, null, true), accepts(input, SIGNER, false), accepts(input, SIGNER, true))
        .contains(true);
  }

  private static boolean accepts(byte[] input, @Nullable ChunkSigner signer, boolean trailer) {
    var payload = decode(input, signer, trailer, Math.max(1, input.length));
    if (!Objects.equals(payload, decode(input, signer, trailer, 1 + input.length % 7))) {
      throw new AssertionError("The result depends on how the body is split");
    }
    if (payload != null
        && (signer == null ? payload.length() != PAYLOAD.length() : !payload.equals(PAYLOAD))) {
      throw new AssertionError("Accepted the payload " + payload);
    }
    return payload != null;
  }

  private static @Nullable String decode(
      byte[] input, @Nullable ChunkSigner signer, boolean trailer, int pieceBytes) {
    var decoder = new AwsChunkedDecoder(signer, trailer, PAYLOAD.length());
    var payload = new StringBuilder();
    try {
      for (int at = 0; at < input.length; at += pieceBytes) {
        var piece = Arrays.copyOfRange(input, at, Math.min(input.length, at + pieceBytes));
        int length = decoder.decode(piece, piece.length);
        payload.append(new String(piece, 0, length, ISO_8859_1));
      }
      decoder.finish();
      return payload.toString();
    } catch (S3GatewayException _) {
      return null;
    }
  }
}
