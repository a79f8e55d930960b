package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Shows that libcrypto and the JDK give the same bytes. It fails if libcrypto is not installed.
final class GmacTest {
  private static final HexFormat HEX = HexFormat.of();

  static List<Gmac> providers() {
    return List.of(new LibcryptoGmac(), new JdkGmac());
  }

  @Test
  void libcryptoIsPreferred() {
    assertThat(Gmac.providerName()).isEqualTo("libcrypto");
    assertThat(Gmac.create()).isInstanceOf(LibcryptoGmac.class);
  }

  /// Test case 13 of the GCM specification, and a vector of NIST's validation program.
  @ParameterizedTest
  @MethodSource("providers")
  void matchesPublishedVectors(Gmac gmac) {
    gmac.setKey(new byte[32]);
    assertThat(gmac.hash(new byte[12], ByteBuffer.allocate(0)))
        .isEqualTo(HEX.parseHex("530f8afbc74536b9a963b4f1c4cb738b"));

    gmac.setKey(HEX.parseHex("78dc4e0aaf52d935c3c01eea57428f00ca1fd475f5da86a49c8dd73d68c8e223"));
    var data = ByteBuffer.wrap(HEX.parseHex("b96baa8c1c75a671bfb2d08d06be5f36"));
    for (int repetition = 0; repetition < 2; repetition++) {
      assertThat(gmac.hash(HEX.parseHex("d79cf22d504cc793c3fb6c8a"), data))
          .isEqualTo(HEX.parseHex("3e5d486aa2e30b22e040b85723a06e76"));
    }
  }

  @Test
  void providersGiveTheSameTagsForEveryKindOfBuffer() {
    var libcrypto = new BlockTagger(ShardSamples.KEY, new LibcryptoGmac());
    var jdk = new BlockTagger(ShardSamples.KEY, new JdkGmac());
    var layout = new StripeLayout(new ErasureGeometry(4, 2), 1 << 30);
    var fields = ShardSamples.data(36);
    for (int length : new int[] {1, 15, 16, 17, 1000, 65_535, 65_536}) {
      var header = ShardHeader.of(new WriteId(1, length), 3, layout, 500);
      var bytes = ShardSamples.data(length + 3);
      var heap = ByteBuffer.wrap(bytes, 3, length);
      var direct = ByteBuffer.allocateDirect(bytes.length).put(bytes).position(3);
      var expected = jdk.tag(header, 9, fields, 1, heap);

      for (var data : List.of(heap, heap.asReadOnlyBuffer(), direct, direct.asReadOnlyBuffer())) {
        assertThat(libcrypto.tag(header, 9, fields, 1, data)).isEqualTo(expected);
        assertThat(jdk.tag(header, 9, fields, 1, data)).isEqualTo(expected);
      }
    }
  }
}
