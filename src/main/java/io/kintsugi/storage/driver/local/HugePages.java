package io.kintsugi.storage.driver.local;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.kintsugi.core.stream.OffHeapPool;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/// Allocates physically contiguous 2 MiB buffers for direct I/O. Each page needs its own DMA
/// descriptor, so a virtual disk can take five times as long to fill 512 small pages.
final class HugePages {
  static final int BYTES = 2 << 20;

  static final OffHeapPool POOL = new OffHeapPool(BYTES, HugePages::allocate);

  private static final int MADV_DONTNEED = 4;

  private static final int MADV_HUGEPAGE = 14;

  private static final @Nullable MethodHandle MADVISE =
      CLibrary.find("madvise", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT));

  private HugePages() {}

  /// Allocates one huge page, or the same size in regular pages if none is available.
  static ByteBuffer allocate() {
    var memory = Arena.ofAuto().allocate(BYTES, BYTES);
    // Zeroing already mapped small pages. Drop them so that the next access maps a huge one.
    advise(memory, MADV_HUGEPAGE);
    advise(memory, MADV_DONTNEED);
    return memory.asByteBuffer();
  }

  private static void advise(MemorySegment memory, int advice) {
    if (MADVISE != null) {
      try {
        int _ = (int) MADVISE.invokeExact(memory, memory.byteSize(), advice);
      } catch (Throwable e) {
        throw new IllegalStateException("Failed to call madvise", e);
      }
    }
  }
}
