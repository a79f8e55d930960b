package io.kintsugi.gateway.s3.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.gateway.s3.auth.ChunkSigner;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests `aws-chunked` decoding against the examples that AWS publishes (F6).
class AwsChunkedDecoderTest {
  private static final byte[] KEY =
      SigV4.signingKey("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "20130524", "us-east-1");
  private static final int LENGTH = 66_560;
  private static final String PLAIN_SEED =
      "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9";
  private static final String TRAILER_SEED =
      "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e";

  private static ChunkSigner signer(String seed) {
    return new ChunkSigner(KEY, "20130524T000000Z", "20130524/us-east-1/s3/aws4_request", seed);
  }

  private static byte[] letters(int count) {
    var letters = new byte[count];
    Arrays.fill(letters, (byte) 'a');
    return letters;
  }

  private static byte[] join(Object... pieces) {
    var all = new ByteArrayOutputStream();
    for (var piece : pieces) {
      all.writeBytes(
          piece instanceof byte[] bytes
              ? bytes
              : piece.toString().getBytes(StandardCharsets.US_ASCII));
    }
    return all.toByteArray();
  }

  private static byte[] signedExample() {
    return join(
        "10000;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
        "\r\n",
        letters(65_536),
        "\r\n",
        "400;chunk-signature=0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
        "\r\n",
        letters(1024),
        "\r\n",
        "0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
        "\r\n\r\n");
  }

  private static byte[] trailerExample(String trailerSignature) {
    return join(
        "10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
        "\r\n",
        letters(65_536),
        "\r\n",
        "400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
        "\r\n",
        letters(1024),
        "\r\n",
        "0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992",
        "\r\n",
        "x-amz-checksum-crc32c:sOO8/Q==\r\n",
        "x-amz-trailer-signature:" + trailerSignature,
        "\r\n\r\n");
  }

  private static final String TRAILER_SIGNATURE =
      "d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435";

  private static byte[] decode(AwsChunkedDecoder decoder, byte[] framed, int... splitOffsets) {
    var out = new ByteArrayOutputStream();
    int from = 0;
    for (int i = 0; i <= splitOffsets.length; i++) {
      int to = i == splitOffsets.length ? framed.length : splitOffsets[i];
      var piece = Arrays.copyOfRange(framed, from, to);
      out.write(piece, 0, decoder.decode(piece, piece.length));
      from = to;
    }
    return out.toByteArray();
  }

  @Test
  void decodesSignedExample() {
    var decoder = new AwsChunkedDecoder(signer(PLAIN_SEED), false, LENGTH);
    assertThat(decode(decoder, signedExample())).isEqualTo(letters(LENGTH));
    assertThat(decoder.finish()).isEmpty();
  }

  @Test
  void decodesTrailerExample() {
    var decoder = new AwsChunkedDecoder(signer(TRAILER_SEED), true, LENGTH);
    assertThat(decode(decoder, trailerExample(TRAILER_SIGNATURE))).isEqualTo(letters(LENGTH));
    assertThat(decoder.finish()).isEqualTo(Map.of("x-amz-checksum-crc32c", "sOO8/Q=="));
  }

  @Test
  void decodesAtAnyBufferBoundary() {
    var framed =
        join("5\r\nhello\r\n6;x=y\r\n world\r\n0\r\nx-amz-checksum-crc32:DUoRhQ==\r\n\r\n");
    for (int a = 0; a <= framed.length; a++) {
      for (int b = a; b <= framed.length; b++) {
        var decoder = new AwsChunkedDecoder(null, true, 11);
        assertThat(decode(decoder, framed, a, b)).asString().isEqualTo("hello world");
        assertThat(decoder.finish()).containsEntry("x-amz-checksum-crc32", "DUoRhQ==");
      }
    }
  }

  @Test
  void decodesSignedExampleAtAnyBufferBoundary() {
    var framed = trailerExample(TRAILER_SIGNATURE);
    for (int splitOffset = 0;
        splitOffset < framed.length;
        splitOffset += splitOffset < 200 || splitOffset > 65_600 ? 1 : 997) {
      var decoder = new AwsChunkedDecoder(signer(TRAILER_SEED), true, LENGTH);
      assertThat(decode(decoder, framed, splitOffset)).hasSize(LENGTH);
      assertThat(decoder.finish()).hasSize(1);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {30, 100, 60_000, 65_700, 66_700, 66_860})
  void detectsBitFlip(int offset) {
    var framed = trailerExample(TRAILER_SIGNATURE);
    framed[offset] ^= 1;
    assertThatThrownBy(
            () -> {
              var decoder = new AwsChunkedDecoder(signer(TRAILER_SEED), true, LENGTH);
              decode(decoder, framed);
              decoder.finish();
            })
        .isInstanceOf(S3GatewayException.class);
  }

  @Test
  void rejectsWrongTrailerSignature() {
    var decoder = new AwsChunkedDecoder(signer(TRAILER_SEED), true, LENGTH);
    decode(decoder, trailerExample("0".repeat(64)));
    assertThatThrownBy(decoder::finish)
        .isInstanceOfSatisfying(
            S3GatewayException.class,
            e -> assertThat(e.code()).isEqualTo(S3ErrorCode.SIGNATURE_DOES_NOT_MATCH));
  }

  @Test
  void rejectsTruncatedBody() {
    var framed = signedExample();
    for (int end : new int[] {0, 10, 100, 65_000, 65_700, 66_690, framed.length - 10}) {
      var decoder = new AwsChunkedDecoder(signer(PLAIN_SEED), false, LENGTH);
      decode(decoder, Arrays.copyOf(framed, end));
      assertThatThrownBy(decoder::finish)
          .as("cut at %s", end)
          .isInstanceOfSatisfying(
              S3GatewayException.class,
              e -> assertThat(e.code()).isEqualTo(S3ErrorCode.INCOMPLETE_BODY));
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "b\r\nhello world\r\n0\r\n\r\n",
        "5\r\nhello\r\n5\r\nhello\r\n5\r\nhello\r\n0\r\n\r\n",
        "ffffffffffffffff\r\n",
        "-1\r\n",
        "zz\r\n",
        "\r\n",
        "5\r\nhelloXX0\r\n\r\n",
        "a\r\nhello hell\r\n0\r\nx:y\r\n\r\n",
        "a\r\nhello hell\r\n0\r\n\r\nmore"
      })
  void rejectsMalformedFraming(String framed) {
    assertThatThrownBy(
            () -> {
              var decoder = new AwsChunkedDecoder(null, false, 10);
              decode(decoder, join(framed));
              decoder.finish();
            })
        .isInstanceOf(S3GatewayException.class);
  }

  @Test
  void limitsLineLength() {
    var decoder = new AwsChunkedDecoder(null, false, 10);
    assertThatThrownBy(() -> decode(decoder, letters(5000))).isInstanceOf(S3GatewayException.class);
  }

  @Test
  void rejectsUnsignedChunkInSignedBody() {
    var decoder = new AwsChunkedDecoder(signer(PLAIN_SEED), false, 5);
    assertThatThrownBy(() -> decode(decoder, join("5\r\nhello\r\n0\r\n\r\n")))
        .isInstanceOfSatisfying(
            S3GatewayException.class,
            e -> assertThat(e.code()).isEqualTo(S3ErrorCode.SIGNATURE_DOES_NOT_MATCH));
  }
}
