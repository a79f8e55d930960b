package io.kintsugi.gateway.s3.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.auth.ChunkSigner;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Incrementally decodes an `aws-chunked` body and verifies its chunk and trailer signatures. Data
/// is emitted before its signature is checked, so callers must not commit it before [#finish]
/// succeeds.
///
/// An unsigned chunk allocates nothing, because a hostile client can send one every six bytes.
@Pure
final class AwsChunkedDecoder {
  private static final int MAX_LINE_LENGTH = 1024;
  private static final int MAX_TRAILER_LENGTH = 8192;
  private static final int MAX_SIZE_DIGITS = 15;

  /// How far the framing may exceed the payload. Each chunk costs a parse and possibly a signature.
  private static final int MAX_EXCESS_FRAMING_BYTES = 256 * 1024;

  private static final String CHUNK_SIGNATURE = "chunk-signature=";
  private static final String TRAILER_SIGNATURE = "x-amz-trailer-signature";

  private enum State {
    CHUNK_HEADER,
    DATA,
    CHUNK_END,
    TRAILER,
    DONE
  }

  private final @Nullable ChunkSigner signer;
  private final boolean hasTrailer;
  private final long lengthBytes;
  private final MessageDigest chunkSha256 = Digests.newDigest("SHA-256");
  private final byte[] line = new byte[MAX_LINE_LENGTH];
  private final Map<String, String> trailer = new LinkedHashMap<>();
  private State state = State.CHUNK_HEADER;
  private long chunkRemainingBytes;
  private long declaredBytes;
  private long decodedBytes;
  private long framingBytes;
  private int lineLength;
  private int trailerLength;
  private String previousSignature;
  private String chunkSignature = "";
  private @Nullable String trailerSignature;

  /// @param signer null if chunks are not signed
  /// @param lengthBytes the expected decoded length
  AwsChunkedDecoder(@Nullable ChunkSigner signer, boolean hasTrailer, long lengthBytes) {
    this.signer = signer;
    this.hasTrailer = hasTrailer;
    this.lengthBytes = lengthBytes;
    previousSignature = signer == null ? "" : signer.seedSignature();
  }

  /// Decodes the first `length` bytes in place and returns the payload length.
  int decode(byte[] bytes, int length) {
    int position = 0;
    int payloadBytes = 0;
    while (position < length) {
      if (state == State.DATA) {
        int count = (int) Math.min(chunkRemainingBytes, length - position);
        if (signer != null) {
          chunkSha256.update(bytes, position, count);
        }
        System.arraycopy(bytes, position, bytes, payloadBytes, count);
        position += count;
        payloadBytes += count;
        chunkRemainingBytes -= count;
        if (chunkRemainingBytes == 0) {
          state = State.CHUNK_END;
        }
      } else if (++framingBytes > decodedBytes + payloadBytes + MAX_EXCESS_FRAMING_BYTES) {
        throw S3GatewayException.invalidRequest(
            "The chunks of the body are too small. Send at least 8 KiB in each.");
      } else {
        parseFraming((char) (bytes[position++] & 0xff));
      }
    }
    decodedBytes += payloadBytes;
    return payloadBytes;
  }

  private void parseFraming(char c) {
    switch (state) {
      case CHUNK_END -> endChunk(c);
      case DONE -> {
        if (c != '\r' && c != '\n') {
          throw incomplete("The body contains data after the last chunk.");
        }
      }
      case CHUNK_HEADER, TRAILER -> parseLine(c);
      case DATA -> throw new IllegalStateException("Cannot parse framing in state DATA");
    }
  }

  private void endChunk(char c) {
    line[lineLength++] = (byte) c;
    if (lineLength == 2) {
      if (line[0] != '\r' || line[1] != '\n') {
        throw incomplete("A chunk is not followed by a line break.");
      }
      lineLength = 0;
      checkChunk();
      state = State.CHUNK_HEADER;
    }
  }

  private void parseLine(char c) {
    if (c != '\n') {
      if (lineLength == MAX_LINE_LENGTH) {
        throw incomplete("A line of the chunked body is too long.");
      }
      line[lineLength++] = (byte) c;
      return;
    }
    int end = lineLength > 0 && line[lineLength - 1] == '\r' ? lineLength - 1 : lineLength;
    lineLength = 0;
    if (state == State.CHUNK_HEADER) {
      beginChunk(end);
    } else {
      parseTrailer(new String(line, 0, end, ISO_8859_1));
    }
  }

  /// Parses the chunk header in the first `end` bytes of the line.
  private void beginChunk(int end) {
    int sizeEnd = 0;
    while (sizeEnd < end && line[sizeEnd] != ';') {
      sizeEnd++;
    }
    long size = parseSize(sizeEnd);
    if (signer != null) {
      int start = Math.min(sizeEnd + 1, end);
      var extension = new String(line, start, end - start, ISO_8859_1).strip();
      if (!extension.startsWith(CHUNK_SIGNATURE)) {
        throw S3GatewayException.of(
            S3ErrorCode.SIGNATURE_DOES_NOT_MATCH, "A chunk signature is missing.");
      }
      chunkSignature = extension.substring(CHUNK_SIGNATURE.length());
    }
    chunkRemainingBytes = size;
    if (size > 0) {
      checkLength(size);
      state = State.DATA;
    } else {
      checkChunk();
      state = State.TRAILER;
    }
  }

  /// Checks the sum of the declared chunk sizes, because `decodedBytes` is updated only once per
  /// buffer.
  private void checkLength(long size) {
    declaredBytes += size;
    if (declaredBytes > lengthBytes) {
      throw incomplete("The body is longer than x-amz-decoded-content-length.");
    }
  }

  private long parseSize(int end) {
    int at = skipWhitespace(0, end);
    int digits = 0;
    long size = 0;
    for (; at < end && HexFormat.isHexDigit(line[at]); at++, digits++) {
      size = size << 4 | HexFormat.fromHexDigit(line[at]);
    }
    if (digits == 0 || digits > MAX_SIZE_DIGITS || skipWhitespace(at, end) < end) {
      throw incomplete("The size of a chunk is not a hexadecimal number.");
    }
    return size;
  }

  private int skipWhitespace(int start, int end) {
    int at = start;
    while (at < end && Character.isWhitespace(line[at] & 0xff)) {
      at++;
    }
    return at;
  }

  private void checkChunk() {
    if (signer != null) {
      var sha256 = HexFormat.of().formatHex(chunkSha256.digest());
      var expected = signer.signChunk(previousSignature, sha256);
      if (!Digests.constantTimeEquals(expected, chunkSignature)) {
        throw S3GatewayException.of(S3ErrorCode.SIGNATURE_DOES_NOT_MATCH);
      }
      previousSignature = expected;
    }
  }

  private void parseTrailer(String text) {
    if (text.isEmpty()) {
      // An empty line may separate the trailer from its signature.
      if (!hasTrailer || signer == null || trailerSignature != null) {
        state = State.DONE;
      }
      return;
    }
    trailerLength += text.length();
    int colon = text.indexOf(':');
    if (!hasTrailer || colon < 1 || trailerLength > MAX_TRAILER_LENGTH) {
      throw S3GatewayException.of(S3ErrorCode.MALFORMED_TRAILER);
    }
    var name = text.substring(0, colon).strip().toLowerCase(Locale.ROOT);
    var value = text.substring(colon + 1).strip();
    if (name.equals(TRAILER_SIGNATURE)) {
      trailerSignature = value;
    } else if (trailer.put(name, value) != null) {
      throw S3GatewayException.of(S3ErrorCode.MALFORMED_TRAILER);
    }
  }

  /// Verifies that the body is complete and returns its trailing headers.
  Map<String, String> finish() {
    if ((state != State.TRAILER && state != State.DONE) || lineLength > 0) {
      throw incomplete("The chunked body ends too early.");
    }
    if (decodedBytes != lengthBytes) {
      throw incomplete("The body is shorter than x-amz-decoded-content-length.");
    }
    if (hasTrailer && signer != null) {
      checkTrailer(signer);
    }
    return Map.copyOf(trailer);
  }

  private void checkTrailer(ChunkSigner trailerSigner) {
    var text = new StringBuilder();
    trailer.forEach((name, value) -> text.append(name).append(':').append(value).append('\n'));
    var expected = trailerSigner.signTrailer(previousSignature, Digests.sha256Hex(text.toString()));
    if (trailerSignature == null || !Digests.constantTimeEquals(expected, trailerSignature)) {
      throw S3GatewayException.of(S3ErrorCode.SIGNATURE_DOES_NOT_MATCH);
    }
  }

  private static S3GatewayException incomplete(String message) {
    return S3GatewayException.of(S3ErrorCode.INCOMPLETE_BODY, message);
  }
}
