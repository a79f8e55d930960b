package io.kintsugi.bench;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;

/// The Linux calls that emulated disks need and the JDK lacks. Each returns whether it succeeded.
final class DiskSyscalls {
  static final Path LOOP_CONTROL = Path.of("/dev/loop-control");
  private static final int O_RDONLY = 0;
  private static final int O_RDWR = 2;
  private static final int POSIX_FADV_DONTNEED = 4;
  private static final long LOOP_CTL_ADD = 0x4C80;
  private static final long LOOP_CTL_REMOVE = 0x4C81;

  private static final MethodHandle OPEN = link("open", ADDRESS, JAVA_INT);
  private static final MethodHandle CLOSE = link("close", JAVA_INT);
  private static final MethodHandle IOCTL = link("ioctl", JAVA_INT, JAVA_LONG, JAVA_LONG);
  private static final MethodHandle FADVISE =
      link("posix_fadvise", JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT);
  private static final MethodHandle FALLOCATE =
      link("posix_fallocate", JAVA_INT, JAVA_LONG, JAVA_LONG);

  private interface FileCall {
    boolean apply(int descriptor) throws Throwable;
  }

  private DiskSyscalls() {}

  static boolean addLoopDevice(int number) {
    return call(LOOP_CONTROL, O_RDWR, fd -> (int) IOCTL.invoke(fd, LOOP_CTL_ADD, number) >= 0);
  }

  static boolean removeLoopDevice(int number) {
    return call(LOOP_CONTROL, O_RDWR, fd -> (int) IOCTL.invoke(fd, LOOP_CTL_REMOVE, number) >= 0);
  }

  static boolean evict(Path file) {
    return call(file, O_RDONLY, fd -> (int) FADVISE.invoke(fd, 0L, 0L, POSIX_FADV_DONTNEED) == 0);
  }

  static boolean allocate(Path file, long sizeBytes) {
    return call(file, O_RDWR, fd -> (int) FALLOCATE.invoke(fd, 0L, sizeBytes) == 0);
  }

  private static boolean call(Path file, int flags, FileCall call) {
    try (var arena = Arena.ofConfined()) {
      int descriptor = (int) OPEN.invoke(arena.allocateFrom(file.toString()), flags);
      if (descriptor < 0) {
        return false;
      }
      try {
        return call.apply(descriptor);
      } finally {
        CLOSE.invoke(descriptor);
      }
    } catch (Throwable e) {
      throw new IllegalStateException("Cannot call the C library for " + file, e);
    }
  }

  private static MethodHandle link(String name, MemoryLayout... arguments) {
    var linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow(name), FunctionDescriptor.of(JAVA_INT, arguments));
  }
}
