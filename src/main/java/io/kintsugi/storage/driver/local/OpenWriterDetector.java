package io.kintsugi.storage.driver.local;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout.PathElement;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import java.util.Arrays;

/// Detects whether any process has a file open for writing, by requesting a Linux read lease, which
/// is refused in that case. Replacing such a file would lose that process's later writes.
final class OpenWriterDetector {
  /// `O_RDONLY | O_NONBLOCK | O_CLOEXEC`.
  private static final int OPEN_FLAGS = 0x80800;

  private static final int F_SETSIG = 10;
  private static final int F_SETLEASE = 1024;
  private static final int F_RDLCK = 0;
  private static final int EAGAIN = 11;

  /// The lease-break signal. SIGURG is ignored by default, whereas SIGIO would kill the process.
  private static final int SIGURG = 23;

  private static final Linker LINKER = Linker.nativeLinker();
  private static final Linker.Option ERRNO = Linker.Option.captureCallState("errno");

  private OpenWriterDetector() {}

  /// Also returns false if leases are unavailable: on most network mounts, and for other users'
  /// files unless this process is privileged.
  static boolean isOpenForWriting(Path path) {
    if (!System.getProperty("os.name").equals("Linux")) {
      return false;
    }
    try (var arena = Arena.ofConfined()) {
      var state = arena.allocate(Linker.Option.captureStateLayout());
      int fd = (int) LibC.OPEN.invokeExact(state, arena.allocateFrom(path.toString()), OPEN_FLAGS);
      if (fd < 0) {
        return errno(state) == EAGAIN;
      }
      try {
        return (int) LibC.FCNTL.invokeExact(state, fd, F_SETSIG, SIGURG) == 0
            && (int) LibC.FCNTL.invokeExact(state, fd, F_SETLEASE, F_RDLCK) < 0
            && errno(state) == EAGAIN;
      } finally {
        // Closing also releases the lease.
        int _ = (int) LibC.CLOSE.invokeExact(state, fd);
      }
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to request a file lease", e);
    }
  }

  private static int errno(MemorySegment state) {
    var layout = Linker.Option.captureStateLayout();
    return state.get(JAVA_INT, layout.byteOffset(PathElement.groupElement("errno")));
  }

  /// Lazily initialized downcall handles.
  private static final class LibC {
    static final MethodHandle OPEN =
        find("open", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT));
    static final MethodHandle FCNTL =
        find(
            "fcntl",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT),
            Linker.Option.firstVariadicArg(2));
    static final MethodHandle CLOSE = find("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));

    // The native calls are safe only because the descriptors match the POSIX signatures.
    @SuppressWarnings("restricted")
    private static MethodHandle find(
        String name, FunctionDescriptor signature, Linker.Option... extraOptions) {
      var options = Arrays.copyOf(extraOptions, extraOptions.length + 1);
      options[extraOptions.length] = ERRNO;
      return LINKER.downcallHandle(
          LINKER.defaultLookup().find(name).orElseThrow(), signature, options);
    }
  }
}
