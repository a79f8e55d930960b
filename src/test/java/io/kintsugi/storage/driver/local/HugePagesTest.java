package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HugePagesTest {
  /// Must pass whether or not huge pages are available.
  @Test
  void allocatesAlignedUsableBuffer() {
    var page = HugePages.allocate();

    assertThat(page.capacity()).isEqualTo(HugePages.BYTES);
    assertThat(page.alignmentOffset(0, DirectIoReader.ALIGNMENT)).isZero();
    for (int pos = 0; pos < HugePages.BYTES; pos += Long.BYTES) {
      page.putLong(pos, pos);
    }
    assertThat(page.getLong(HugePages.BYTES - Long.BYTES)).isEqualTo(HugePages.BYTES - Long.BYTES);
  }
}
