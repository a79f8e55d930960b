package io.kintsugi.catalog.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.object.MultipartPartValidator.Kept;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the validation of multipart completion requests (F6).
class MultipartPartValidatorTest {
  private static final String MD5 = "0".repeat(32);
  private static final long FIRST_BYTES = 5L << 30;
  private static final Map<Integer, Kept> KEPT =
      Map.of(1, kept(1, FIRST_BYTES), 2, kept(2, 7), 3, kept(3, 7));

  private static Kept kept(int number, long sizeBytes) {
    return new Kept(number, new UUID(0, number), sizeBytes, MD5, 1);
  }

  private static @Nullable String refused(@Nullable Long sizeBytes, int... numbers) {
    var named = new ArrayList<PartRef>();
    for (int number : numbers) {
      named.add(new PartRef(number, MD5));
    }
    var refusal = MultipartPartValidator.refusal(List.copyOf(named), KEPT, sizeBytes);
    return refusal == null ? null : refusal.detail("what");
  }

  @Test
  @DisplayName("F6: the parts must add up to the size declared by the client")
  void size() {
    assertThat(refused(FIRST_BYTES + 7, 1, 2)).isNull();
    assertThat(refused(null, 1, 2)).isNull();
    assertThat(refused(FIRST_BYTES + 14, 1, 2)).isEqualTo("size");
  }

  @Test
  void partsAscendAreThereAndAreLargeButForTheLast() {
    assertThat(refused(null, 2, 1)).isEqualTo("invalid-part-order");
    assertThat(refused(null, 1, 4)).isEqualTo("invalid-part");
    assertThat(refused(null)).isEqualTo("invalid-part");
    assertThat(refused(null, 1, 2, 3)).isEqualTo("entity-too-small");
  }
}
