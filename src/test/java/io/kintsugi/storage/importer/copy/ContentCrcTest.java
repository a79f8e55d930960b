package io.kintsugi.storage.importer.copy;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ContentCrcTest {
  private static ContentCrc of(String... buffers) {
    var crc = new ContentCrc();
    Stream.of(buffers).map(Buffer::buffer).forEach(crc::update);
    return crc;
  }

  @Test
  void contentConsistsOfItsPartsHoweverTheBuffersAreCut() {
    assertThat(of("a", "bcd", "e").consistsOf(List.of(of("ab"), of("c", "de"), of()))).isTrue();
    assertThat(of().consistsOf(List.of(of()))).isTrue();
  }

  @Test
  void changedMissingOrReorderedPartsAreNoticed() {
    var content = of("abcde");

    assertThat(content.consistsOf(List.of(of("ab"), of("cdE")))).isFalse();
    assertThat(content.consistsOf(List.of(of("ab")))).isFalse();
    assertThat(content.consistsOf(List.of(of("cde"), of("ab")))).isFalse();
  }
}
