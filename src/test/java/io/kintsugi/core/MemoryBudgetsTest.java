package io.kintsugi.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Modifier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MemoryBudgetsTest {
  private static final long MIB = 1 << 20;

  @ParameterizedTest
  @ValueSource(longs = {128, 256, 307, 512, 513, 1_024, 4_096, 65_536})
  void exhaustedBudgetsLeaveRoomForTheRestOfTheNode(long heapMib) {
    var budgets = new MemoryBudgets(heapMib * MIB);
    long freeBytes = budgets.heapBytes() - budgets.totalOnHeapBytes();
    assertThat(freeBytes).isGreaterThanOrEqualTo(budgets.heapBytes() * 15 / 100);
    assertThat(freeBytes).isGreaterThanOrEqualTo(Math.min(64 * MIB, budgets.heapBytes() / 4));
  }

  @Test
  void totalIncludesEveryBudgetOnTheHeap() throws ReflectiveOperationException {
    var budgets = new MemoryBudgets(1_024 * MIB);
    long sum = 0;
    for (var method : MemoryBudgets.class.getDeclaredMethods()) {
      if (Modifier.isPublic(method.getModifiers())
          && method.getName().matches("(?!heap|offHeap|max).*Bytes")) {
        sum += (long) method.invoke(budgets);
      }
    }
    assertThat(budgets.totalOnHeapBytes()).isEqualTo(sum);
  }

  @Test
  void databaseBuffersFollowTheMachine() {
    assertThat(new MemoryBudgets(307 * MIB).offHeapDatabaseBytes(1_024 * MIB)).isEqualTo(64 * MIB);
    assertThat(new MemoryBudgets(2_457 * MIB).offHeapDatabaseBytes(8_192 * MIB))
        .isEqualTo(1_024 * MIB);
  }

  @Test
  void defaultMetadataCacheIs100MbOnTheLargestAutomaticHeap() {
    assertThat(new MemoryBudgets(4_096 * MIB).treeMetadataBytes()).isEqualTo(100_000_000);
  }
}
