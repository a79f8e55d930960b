package io.kintsugi.common.spool;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class SpoolSpaceTest {
  private static final long GIB = 1L << 30;

  private final SpoolSpace space = new SpoolSpace();

  @Test
  void uploadsTogetherLeaveHalfOfTheFreeSpace() {
    for (int used = 0; used < 20; used++) {
      space.reserve(GIB, (40 - used) * GIB, 100 * GIB);
    }
    assertThatThrownBy(() -> space.reserve(GIB, 20 * GIB, 100 * GIB))
        .hasMessageContaining("too little free space");

    space.release(GIB);
    space.reserve(GIB, 21 * GIB, 100 * GIB);
  }

  @Test
  void lastGibibyteIsNeverUsed() {
    assertThatThrownBy(() -> space.reserve(1, GIB, 100 * GIB))
        .hasMessageContaining("too little free space");
  }
}
