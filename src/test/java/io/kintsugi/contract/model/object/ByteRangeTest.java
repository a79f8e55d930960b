package io.kintsugi.contract.model.object;

import static io.kintsugi.core.FailureCode.INVALID_RANGE;
import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ByteRangeTest {
  @Test
  void defaultsToEntireObject() {
    assertThat(resolve(10, null, null, null)).isEqualTo(new ByteRange.Slice(0, 10));
    assertThat(resolve(0, null, null, null)).isEqualTo(new ByteRange.Slice(0, 0));
  }

  @Test
  void clampsEndToObjectSize() {
    assertThat(resolve(10, 3L, 99L, null)).isEqualTo(new ByteRange.Slice(3, 7));
    assertThat(resolve(10, 3L, null, null)).isEqualTo(new ByteRange.Slice(3, 7));
    assertThat(resolve(10, 3L, 3L, null)).isEqualTo(new ByteRange.Slice(3, 1));
    assertThat(resolve(10, 0L, Long.MAX_VALUE, null)).isEqualTo(new ByteRange.Slice(0, 10));
  }

  @Test
  void clampsSuffixToObjectSize() {
    assertThat(resolve(10, null, null, 4L)).isEqualTo(new ByteRange.Slice(6, 4));
    assertThat(resolve(10, null, null, 400L)).isEqualTo(new ByteRange.Slice(0, 10));
  }

  @Test
  void rangeOutsideObjectIsUnsatisfiable() {
    assertFails(INVALID_RANGE, () -> resolve(10, 10L, 12L, null));
    assertFails(INVALID_RANGE, () -> resolve(0, 0L, null, null));
    assertFails(INVALID_RANGE, () -> resolve(10, null, null, 0L));
    assertFails(INVALID_RANGE, () -> resolve(0, null, null, 5L));
  }

  @Test
  void inconsistentBoundsAreMalformed() {
    assertFails(INVALID_REQUEST, () -> resolve(10, 5L, 4L, null));
    assertFails(INVALID_REQUEST, () -> resolve(10, -1L, 4L, null));
    assertFails(INVALID_REQUEST, () -> resolve(10, null, 4L, null));
    assertFails(INVALID_REQUEST, () -> resolve(10, 1L, null, 4L));
    assertFails(INVALID_REQUEST, () -> resolve(10, null, null, -4L));
  }

  private static ByteRange.Slice resolve(
      long size, @Nullable Long first, @Nullable Long last, @Nullable Long suffix) {
    return new ByteRange(first, last, suffix).resolve(size);
  }

  private static void assertFails(FailureCode code, Runnable action) {
    assertThatThrownBy(action::run)
        .isInstanceOfSatisfying(KintsugiException.class, e -> assertThat(e.code()).isEqualTo(code));
  }
}
