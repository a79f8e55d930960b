package io.kintsugi.storage.object.read;

/// Divides the page cache that prefetched data may occupy equally among the reads that prefetch.
/// Shares are not reserved, so stalled downloads cannot use up the budget. Confined to one context.
public final class PrefetchBudget {
  private final long totalBytes;
  private int readers;

  public PrefetchBudget(long totalBytes) {
    this.totalBytes = totalBytes;
  }

  void addReader() {
    readers++;
  }

  void removeReader() {
    readers--;
  }

  long shareBytes() {
    return totalBytes / Math.max(1, readers);
  }
}
