package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/// Selects the few layouts that are worth comparing on a pool.
@Pure
public final class LayoutChoices {
  private static final int MAX_PARITY = 4;
  private static final ErasureLayout THREE_COPIES = new ErasureLayout(1, 2);

  private LayoutChoices() {}

  /// Returns, for each parity, the widest layout that fits and the one as wide as the default. They
  /// are sorted by parity and then by cost.
  ///
  /// @param required layouts to include even if they do not fit
  public static List<ErasureLayout> select(PoolCapacity pool, Collection<ErasureLayout> required) {
    var layouts = new ArrayList<>(required);
    for (int m = 1; m <= MAX_PARITY; m++) {
      int widest = Math.min(ErasureGeometry.MAX_K, pool.countSlots(m) - m);
      if (widest >= 1) {
        layouts.add(new ErasureLayout(widest, m));
        layouts.add(new ErasureLayout(Math.min(widest, pool.defaultLayout().k()), m));
      }
    }
    if (fits(pool, THREE_COPIES)) {
      layouts.add(THREE_COPIES);
    }
    return layouts.stream()
        .distinct()
        .sorted(Comparator.comparingInt(ErasureLayout::m).thenComparingInt(layout -> -layout.k()))
        .toList();
  }

  /// Returns whether the origins in service have a failure domain for each shard.
  public static boolean fits(PoolCapacity pool, ErasureLayout layout) {
    return pool.countSlots(layout.m()) >= layout.shards();
  }
}
