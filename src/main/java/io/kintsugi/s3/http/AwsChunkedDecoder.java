package io.kintsugi.s3.http;

import io.kintsugi.core.Pure;
import io.kintsugi.s3.auth.ChunkSigner;
import io.kintsugi.s3.protocol.Digests;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Incrementally decodes an `aws-chunked` body and verifies its chunk and trailer signatures. Data
/// is emitted before its signature is checked, so callers must not commit it before [#finish]
/// succeeds.
@Pure
final class AwsChunkedDecoder {
  private static final int HEADER_LENGTH_MAX = 1024;
  private static final int TRAILER_LENGTH_MAX = 8192;
  private static final int SIZE_DIGITS_MAX = 15;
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
  private final MessageDigest chunkSha256 = Digests.of("SHA-256");
  private final StringBuilder line = new StringBuilder();
  private final Map<String, String> trailer = new LinkedHashMap<>();
  private State state = State.CHUNK_HEADER;
  private long chunkLeftBytes;
  private long announcedBytes;
  private long decodedBytes;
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
    previousSignature = signer == null ? "" : signer.seed();
  }

  /// Decodes the first `length` bytes in place and returns the payload length.
  int decode(byte[] bytes, int length) {
    int at = 0;
    int kept = 0;
    while (at < length) {
      if (state == State.DATA) {
        int taken = (int) Math.min(chunkLeftBytes, length - at);
        if (signer != null) {
          chunkSha256.update(bytes, at, taken);
        }
        System.arraycopy(bytes, at, bytes, kept, taken);
        at += taken;
        kept += taken;
        chunkLeftBytes -= taken;
        if (chunkLeftBytes == 0) {
          state = State.CHUNK_END;
        }
      } else {
        takeFraming((char) (bytes[at++] & 0xff));
      }
    }
    decodedBytes += kept;
    return kept;
  }

  private void takeFraming(char c) {
    switch (state) {
      case CHUNK_END -> endChunk(c);
      case DONE -> {
        if (c != '\r' && c != '\n') {
          throw incomplete("The body contains data after the last chunk.");
        }
      }
      case CHUNK_HEADER, TRAILER -> takeLine(c);
      case DATA -> throw new IllegalStateException("Cannot parse framing in state DATA");
    }
  }

  private void endChunk(char c) {
    line.append(c);
    if (line.length() == 2) {
      if (!line.toString().equals("\r\n")) {
        throw incomplete("A chunk is not followed by a line break.");
      }
      line.setLength(0);
      checkChunk();
      state = State.CHUNK_HEADER;
    }
  }

  private void takeLine(char c) {
    if (c != '\n') {
      line.append(c);
      if (line.length() > HEADER_LENGTH_MAX) {
        throw incomplete("A line of the chunked body is too long.");
      }
      return;
    }
    int end = line.length();
    if (end > 0 && line.charAt(end - 1) == '\r') {
      end--;
    }
    var text = line.substring(0, end);
    line.setLength(0);
    if (state == State.CHUNK_HEADER) {
      beginChunk(text);
    } else {
      takeTrailer(text);
    }
  }

  private void beginChunk(String header) {
    int semicolon = header.indexOf(';');
    var digits = (semicolon < 0 ? header : header.substring(0, semicolon)).strip();
    long size = size(digits);
    var extension = semicolon < 0 ? "" : header.substring(semicolon + 1).strip();
    if (signer != null) {
      if (!extension.startsWith(CHUNK_SIGNATURE)) {
        throw S3GatewayException.of(
            S3ErrorCode.SIGNATURE_DOES_NOT_MATCH, "A chunk signature is missing.");
      }
      chunkSignature = extension.substring(CHUNK_SIGNATURE.length());
    }
    chunkLeftBytes = size;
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
    announcedBytes += size;
    if (announcedBytes > lengthBytes) {
      throw incomplete("The body is longer than x-amz-decoded-content-length.");
    }
  }

  private static long size(String digits) {
    if (digits.isEmpty()
        || digits.length() > SIZE_DIGITS_MAX
        || !digits.chars().allMatch(HexFormat::isHexDigit)) {
      throw incomplete("The size of a chunk is not a hexadecimal number.");
    }
    return HexFormat.fromHexDigitsToLong(digits);
  }

  private void checkChunk() {
    if (signer != null) {
      var sha256 = HexFormat.of().formatHex(chunkSha256.digest());
      var expected = signer.chunk(previousSignature, sha256);
      if (!Digests.same(expected, chunkSignature)) {
        throw S3GatewayException.of(S3ErrorCode.SIGNATURE_DOES_NOT_MATCH);
      }
      previousSignature = expected;
    }
  }

  private void takeTrailer(String text) {
    if (text.isEmpty()) {
      // An empty line may separate the trailer from its signature.
      if (!hasTrailer || signer == null || trailerSignature != null) {
        state = State.DONE;
      }
      return;
    }
    trailerLength += text.length();
    int colon = text.indexOf(':');
    if (!hasTrailer || colon < 1 || trailerLength > TRAILER_LENGTH_MAX) {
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
    if ((state != State.TRAILER && state != State.DONE) || !line.isEmpty()) {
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

  private void checkTrailer(ChunkSigner by) {
    var text = new StringBuilder();
    trailer.forEach((name, value) -> text.append(name).append(':').append(value).append('\n'));
    var expected = by.trailer(previousSignature, Digests.sha256Hex(text.toString()));
    if (trailerSignature == null || !Digests.same(expected, trailerSignature)) {
      throw S3GatewayException.of(S3ErrorCode.SIGNATURE_DOES_NOT_MATCH);
    }
  }

  private static S3GatewayException incomplete(String message) {
    return S3GatewayException.of(S3ErrorCode.INCOMPLETE_BODY, message);
  }
}
