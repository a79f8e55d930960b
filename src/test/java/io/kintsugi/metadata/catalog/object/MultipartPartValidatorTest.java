package io.kintsugi.metadata.catalog.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.metadata.catalog.object.MultipartPartValidator.StoredPart;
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
  private static final Map<Integer, StoredPart> STORED =
      Map.of(1, storedPart(1, FIRST_BYTES), 2, storedPart(2, 7), 3, storedPart(3, 7));

  private static StoredPart storedPart(int number, long sizeBytes) {
    return new StoredPart(number, new UUID(0, number), sizeBytes, MD5, 1, null, null, 0);
  }

  private static @Nullable String rejectionReason(@Nullable Long sizeBytes, int... numbers) {
    var requested = new ArrayList<PartRef>();
    for (int number : numbers) {
      requested.add(new PartRef(number, MD5));
    }
    var failure = MultipartPartValidator.validate(List.copyOf(requested), STORED, sizeBytes);
    return failure == null ? null : failure.detail("what");
  }

  @Test
  @DisplayName("F6: the parts must add up to the size declared by the client")
  void rejectsWrongTotalSize() {
    assertThat(rejectionReason(FIRST_BYTES + 7, 1, 2)).isNull();
    assertThat(rejectionReason(null, 1, 2)).isNull();
    assertThat(rejectionReason(FIRST_BYTES + 14, 1, 2)).isEqualTo("size");
  }

  @Test
  void rejectsUnorderedMissingAndUndersizedParts() {
    assertThat(rejectionReason(null, 2, 1)).isEqualTo("invalid-part-order");
    assertThat(rejectionReason(null, 1, 4)).isEqualTo("invalid-part");
    assertThat(rejectionReason(null)).isEqualTo("invalid-part");
    assertThat(rejectionReason(null, 1, 2, 3)).isEqualTo("entity-too-small");
  }
}
