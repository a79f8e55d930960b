package io.kintsugi.storage.driver.local;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Calls `statvfs` for values that the JDK does not expose: free inodes, the file system id and,
/// without a mount table, the block size.
final class StatVfs {
  static final long UNKNOWN = -1;

  /// `struct statvfs` of 64-bit Linux begins with longs; the eighth is `f_favail`.
  private static final long FAVAIL_OFFSET = 7 * Long.BYTES;

  private static final long FRSIZE_OFFSET = Long.BYTES;
  private static final long FILES_OFFSET = 5 * Long.BYTES;
  private static final long FSID_OFFSET = 8 * Long.BYTES;
  private static final long STRUCT_BYTES = 256;

  private static final @Nullable MethodHandle STATVFS =
      CLibrary.find("statvfs", FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS));

  /// Returns [#UNKNOWN] if inodes are unlimited or not reported.
  long freeInodes(Path path) {
    return query(
        path,
        stats ->
            stats.get(JAVA_LONG, FILES_OFFSET) > 0 ? stats.get(JAVA_LONG, FAVAIL_OFFSET) : UNKNOWN);
  }

  /// Returns [#UNKNOWN] if not reported.
  long blockBytes(Path path) {
    return query(path, stats -> stats.get(JAVA_LONG, FRSIZE_OFFSET));
  }

  /// Returns `f_fsid`; 0 or [#UNKNOWN] if not reported.
  long fileSystemId(Path path) {
    return query(path, stats -> stats.get(JAVA_LONG, FSID_OFFSET));
  }

  private long query(Path path, ToLongFunction<MemorySegment> field) {
    if (STATVFS == null) {
      return UNKNOWN;
    }
    try (var arena = Arena.ofConfined()) {
      var stats = arena.allocate(STRUCT_BYTES, Long.BYTES);
      var name = arena.allocateFrom(path.toString());
      return (int) STATVFS.invokeExact(name, stats) == 0 ? field.applyAsLong(stats) : UNKNOWN;
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call statvfs", e);
    }
  }
}
