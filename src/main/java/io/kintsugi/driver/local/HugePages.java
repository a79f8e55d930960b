package io.kintsugi.driver.local;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/// Memory in one piece, for a disk that reads into it by itself: it is told of each page apart, and
/// of 512 small ones a virtual disk can take five times as long.
final class HugePages {
  /// Of one page.
  static final int BYTES = 2 << 20;

  /// `MADV_DONTNEED` and `MADV_HUGEPAGE` of Linux.
  private static final int FORGET = 4;

  private static final int HUGE = 14;

  private static final @Nullable MethodHandle MADVISE = find();

  private HugePages() {}

  /// One page; as many small ones where the system has no huge one to give.
  static ByteBuffer allocate() {
    var memory = Arena.ofAuto().allocate(BYTES, BYTES);
    // It was cleared, so it has small pages already: these go, and the next touch gets a huge one.
    advise(memory, HUGE);
    advise(memory, FORGET);
    return memory.asByteBuffer();
  }

  private static void advise(MemorySegment memory, int advice) {
    if (MADVISE != null) {
      try {
        int _ = (int) MADVISE.invokeExact(memory, memory.byteSize(), advice);
      } catch (Throwable e) {
        throw new IllegalStateException("madvise cannot be called", e);
      }
    }
  }

  // The signature below is that of Linux, on which the whole safety of the call rests.
  @SuppressWarnings("restricted")
  private static @Nullable MethodHandle find() {
    boolean known = System.getProperty("os.name").equals("Linux") && ADDRESS.byteSize() == 8;
    if (!known) {
      return null;
    }
    var linker = Linker.nativeLinker();
    var signature = FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);
    return linker
        .defaultLookup()
        .find("madvise")
        .map(symbol -> linker.downcallHandle(symbol, signature))
        .orElse(null);
  }
}
