package io.kintsugi.core;

/// Divides the maximum heap among the consumers whose memory grows with the load.
///
/// The budgets on the heap can all be exhausted at once and still leave 15 % of it, and 64 MiB of a
/// heap of 256 MiB or more, for everything else. A new one must be added to [#totalOnHeapBytes].
public record MemoryBudgets(long heapBytes) {
  /// The budgets of this JVM.
  public static final MemoryBudgets PROCESS = new MemoryBudgets(Runtime.getRuntime().maxMemory());

  private static final long MIB = 1 << 20;

  /// Returns whether memory is so scarce that concurrency matters more than CPU time.
  public boolean isSmallHeap() {
    return heapBytes <= 512 * MIB;
  }

  /// Request and response bodies in the gateways.
  public long gatewayBytes() {
    return heapBytes / 4;
  }

  /// Object reads and writes, divided among the instances of the `object` verticle.
  public long objectTransferBytes() {
    return heapBytes / 32 * 7;
  }

  /// Reads and writes of trees. They need less, because a file has no stripes.
  public long treeTransferBytes() {
    return heapBytes / 16;
  }

  /// The instances of `object` and of `s3`. They divide the budgets, and each needs enough for
  /// several fast transfers.
  public long maxDataPathInstances() {
    return heapBytes / (200 * MIB);
  }

  /// The blocks that a read requests ahead from each shard. The smaller the heap, the more
  /// concurrent downloads matter, and the less fewer messages and thread switches do.
  public int maxReadWindowBlocks() {
    if (isSmallHeap()) {
      return 2;
    }
    return heapBytes < 3072 * MIB ? 4 : 8;
  }

  public long healBytes() {
    return heapBytes / (isSmallHeap() ? 16 : 8);
  }

  /// Request heads, form fields and anonymous requests, divided among all listeners.
  public long requestHeadBytes() {
    return heapBytes / 16;
  }

  /// The client connections of all listeners. Each takes memory that no budget counts: a few
  /// kilobytes of heap, and the state of its TLS engine with up to one record.
  public long maxConnections() {
    return heapBytes / (96 * 1024);
  }

  /// The transfers whose sockets may size their own buffers. The kernel grows a send buffer to 4
  /// MiB, which counts against the memory of a container.
  public long maxAutoTunedSockets() {
    return heapBytes / (4 * MIB);
  }

  /// What the kernel may add to the receive buffers of all client connections.
  public long offHeapReceiveBufferBytes() {
    return Math.min(heapBytes / 4, 1024 * MIB);
  }

  /// REST block requests, divided among the gateway instances.
  public long blockRequestBytes() {
    return Math.min(heapBytes / 64, 512 * MIB);
  }

  /// The compiled policies, CORS rules and lifecycle rules of all tenants.
  public long compiledDocumentBytes() {
    return heapBytes / 48;
  }

  public long idleBlockBufferBytes() {
    return Math.min(heapBytes / (isSmallHeap() ? 32 : 16), 256 * MIB);
  }

  /// The default size of the tree metadata cache.
  public long treeMetadataBytes() {
    return Math.min(heapBytes / 40, 100_000_000);
  }

  long totalOnHeapBytes() {
    return gatewayBytes()
        + objectTransferBytes()
        + treeTransferBytes()
        + healBytes()
        + requestHeadBytes()
        + blockRequestBytes()
        + compiledDocumentBytes()
        + idleBlockBufferBytes()
        + treeMetadataBytes();
  }

  /// The names of one remote directory. Not a budget but a limit, which a listing reaches only
  /// briefly before it fails.
  public long maxListingBytes() {
    return heapBytes / 32;
  }

  /// The part that one S3 upload buffers, which grows with the object's size. Also a limit.
  public long maxUploadPartBytes() {
    return Math.clamp(heapBytes / 16, 16 * MIB, 1024 * MIB);
  }

  /// The leased buffers of each off-heap pool.
  public long offHeapPoolBytes() {
    return Math.min(heapBytes / 8, 512 * MIB);
  }

  /// The wide windows of shards that arrive from other nodes. Their blocks are leased from an
  /// off-heap pool.
  public long offHeapShardWindowBytes() {
    return offHeapPoolBytes() / 2;
  }

  /// Unfinished TLS records, handshakes and frames, divided among all listeners. The JVM limits
  /// direct buffers to the size of the heap.
  public long offHeapInputBytes() {
    return heapBytes / 4;
  }

  /// What downloads have prefetched into the page cache, divided among the instances of `object`.
  public long offHeapPrefetchBytes() {
    return Math.min(heapBytes / 4, 2048 * MIB);
  }

  /// The temporary files from which one S3 origin can send its uploads again. They are short-lived,
  /// and so usually stay in the page cache.
  public long offHeapResendBytes() {
    return Math.clamp(heapBytes / 2, 64 * MIB, 2048 * MIB);
  }

  /// The shared buffers of the embedded PostgreSQL, given the memory of the machine or container.
  public long offHeapDatabaseBytes(long machineBytes) {
    return isSmallHeap() ? 64 * MIB : Math.clamp(machineBytes / 8, 64 * MIB, heapBytes / 2);
  }

  /// DuckDB's limit.
  public long offHeapAnalyticsBytes() {
    return heapBytes / 2;
  }
}
