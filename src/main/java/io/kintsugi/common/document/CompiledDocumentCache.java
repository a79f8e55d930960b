package io.kintsugi.common.document;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Holds the compiled policies and other documents of all tenants within one budget. Thread-safe.
///
/// Entries are found by their content and are therefore never stale. A request keeps only the key,
/// so an evicted document is freed however slow its requests are. When the budget is full, idle
/// entries go first, and then those of the tenant who holds the most. Caffeine cannot evict in that
/// order.
public final class CompiledDocumentCache {
  public static final CompiledDocumentCache SHARED =
      new CompiledDocumentCache(MemoryBudgets.PROCESS.compiledDocumentBytes(), System::nanoTime);

  private static final int ENTRY_OVERHEAD_BYTES = 512;
  private static final long IDLE_NANOS = Duration.ofMinutes(1).toNanos();

  /// A tenant's new document does not evict the others that the same request needs.
  private static final long MIN_SHARE_BYTES = 512 * 1024;

  // While the budget is full, a tenant may compile a megabyte per second, after a burst of eight.
  private static final long NANOS_PER_BYTE = 1_000;
  private static final long BURST_NANOS = Duration.ofSeconds(8).toNanos();

  /// Identifies a compiled document, and the tenant whose share it takes.
  ///
  /// @param content the text of the document, or its digest
  public record Key(String tenant, String format, String content) {}

  private record Entry(Object value, long sizeBytes, long usedNanos) {}

  private static final class Share {
    /// The least recently used comes first.
    final LinkedHashMap<Key, Entry> entries = new LinkedHashMap<>();

    long sizeBytes;

    /// The time at which the tenant's loads so far are within the rate.
    long paidUntilNanos = Long.MIN_VALUE;
  }

  private final long budgetBytes;
  private final LongSupplier nanos;

  /// No share is empty.
  private final Map<String, Share> shares = new HashMap<>();

  private long usedBytes;

  public CompiledDocumentCache(long budgetBytes, LongSupplier nanos) {
    this.budgetBytes = budgetBytes;
    this.nanos = nanos;
  }

  public synchronized @Nullable Object find(Key key) {
    var share = shares.get(key.tenant());
    var entry = share == null ? null : share.entries.get(key);
    if (share == null || entry == null) {
      return null;
    }
    share.entries.putLast(key, new Entry(entry.value(), entry.sizeBytes(), nanos.getAsLong()));
    return entry.value();
  }

  /// Compiles a missing document on the calling thread. The result must be immutable.
  ///
  /// @param sizeBytes the estimated heap of the result
  public Object findOrCompile(Key key, LongSupplier sizeBytes, Supplier<?> compiler) {
    var value = find(key);
    if (value == null) {
      value = compiler.get();
      add(key, new Entry(value, ENTRY_OVERHEAD_BYTES + sizeBytes.getAsLong(), nanos.getAsLong()));
    }
    return value;
  }

  /// Precedes the load of a large document. Throws SLOW_DOWN if the budget is full and the tenant
  /// has loaded too much lately.
  public synchronized void admit(String tenant, long sizeBytes) {
    evictIdle(sizeBytes);
    var share = shares.get(tenant);
    if (share != null && usedBytes + sizeBytes > budgetBytes) {
      long now = nanos.getAsLong();
      if (share.paidUntilNanos > now + BURST_NANOS) {
        throw overflow();
      }
      share.paidUntilNanos = Math.max(share.paidUntilNanos, now) + sizeBytes * NANOS_PER_BYTE;
    }
  }

  public KintsugiException overflow() {
    return KintsugiException.unavailable(
        "The policies and rules of this owner's buckets exceed their share of the limit of "
            + budgetBytes
            + " bytes of memory. Retry later, or make them smaller.",
        FailureReason.SLOW_DOWN);
  }

  public synchronized long usedBytes() {
    return usedBytes;
  }

  private synchronized void add(Key key, Entry entry) {
    evictIdle(entry.sizeBytes());
    var own = shares.computeIfAbsent(key.tenant(), _ -> new Share());
    if (own.entries.putIfAbsent(key, entry) != null) {
      return;
    }
    own.sizeBytes += entry.sizeBytes();
    usedBytes += entry.sizeBytes();
    while (usedBytes > budgetBytes) {
      var largest =
          shares.values().stream()
              .filter(share ->
                  !share.equals(own) || own.sizeBytes - entry.sizeBytes() > MIN_SHARE_BYTES)
              .max(Comparator.comparingLong(share -> share.sizeBytes));
      if (largest.isEmpty()) {
        return;
      }
      evictOldest(largest.get());
    }
  }

  private void evictIdle(long neededBytes) {
    if (usedBytes + neededBytes > budgetBytes) {
      long now = nanos.getAsLong();
      for (var share : shares.values().toArray(Share[]::new)) {
        while (!share.entries.isEmpty()
            && now - share.entries.firstEntry().getValue().usedNanos() > IDLE_NANOS) {
          evictOldest(share);
        }
      }
    }
  }

  private void evictOldest(Share share) {
    var oldest = share.entries.pollFirstEntry();
    share.sizeBytes -= oldest.getValue().sizeBytes();
    usedBytes -= oldest.getValue().sizeBytes();
    if (share.entries.isEmpty()) {
      shares.remove(oldest.getKey().tenant());
    }
  }
}
