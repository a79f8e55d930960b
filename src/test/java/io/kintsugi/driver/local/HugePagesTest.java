package io.kintsugi.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HugePagesTest {
  /// Must pass whether or not huge pages are available.
  @Test
  void onePageIsAlignedAndCanBeUsed() {
    var page = HugePages.allocate();

    assertThat(page.capacity()).isEqualTo(HugePages.BYTES);
    assertThat(page.alignmentOffset(0, DirectIoReader.ALIGNMENT)).isZero();
    for (int at = 0; at < HugePages.BYTES; at += Long.BYTES) {
      page.putLong(at, at);
    }
    assertThat(page.getLong(HugePages.BYTES - Long.BYTES)).isEqualTo(HugePages.BYTES - Long.BYTES);
  }
}
