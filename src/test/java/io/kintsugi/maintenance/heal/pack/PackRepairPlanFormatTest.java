package io.kintsugi.maintenance.heal.pack;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.maintenance.heal.HealFixture;
import io.kintsugi.testing.BlockForgery;
import io.kintsugi.testing.StoredSegment;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PackRepairPlanFormatTest {
  private static final KeyRing KEYS = KeyRing.of(StoredSegment.KEY);
  private static final ErasureLayout LAYOUT = new ErasureLayout(1, 2);

  @Test
  void rebuildsIdenticalRecords() {
    var stored = HealFixture.segment(LAYOUT, 1000, 1);
    var copies = PackRepairPlan.rebuild(stored.segment(), 1, record(stored, 1), Set.of(0, 2), KEYS);
    assertThat(Objects.requireNonNull(copies).get(0)).isEqualTo(record(stored, 0));
    assertThat(copies.get(2)).isEqualTo(record(stored, 2));
  }

  @Test
  void doesNotTagForgedSource() {
    var stored = HealFixture.segment(LAYOUT, 1000, 1);
    var forged = record(stored, 1);
    BlockForgery.forgePayload(forged, ShardHeader.BYTES);
    assertThat(PackRepairPlan.rebuild(stored.segment(), 1, forged, Set.of(0), KEYS)).isNull();
  }

  private static byte[] record(StoredSegment stored, int index) {
    var file = stored.files().get(index);
    int blocks = StripeLayout.FILE_HEADER_BYTES;
    return ByteBuffer.allocate((int) stored.recordBytes())
        .put(file, 0, ShardHeader.BYTES)
        .put(file, blocks, file.length - blocks)
        .array();
  }
}
