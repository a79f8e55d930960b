package io.kintsugi.driver.local;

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

/// Whether anybody has a file open for writing, as far as Linux tells: it gives nobody a read lease
/// on such a file. What is written to a file that was replaced since it was opened is lost.
final class OpenWriterDetector {
  /// `O_RDONLY | O_NONBLOCK | O_CLOEXEC`: it waits for nobody.
  private static final int OPEN = 0x80800;

  private static final int F_SETSIG = 10;
  private static final int F_SETLEASE = 1024;
  private static final int F_RDLCK = 0;
  private static final int EAGAIN = 11;

  /// Told to who holds a lease that somebody else waits for; it is ignored, the usual one would end
  /// the process.
  private static final int SIGURG = 23;

  private static final Linker LINKER = Linker.nativeLinker();
  private static final Linker.Option ERRNO = Linker.Option.captureCallState("errno");

  private OpenWriterDetector() {}

  /// False too where nobody can tell: on most network mounts, and of files of others unless this
  /// process may do everything.
  static boolean isOpenForWriting(Path path) {
    if (!System.getProperty("os.name").equals("Linux")) {
      return false;
    }
    try (var arena = Arena.ofConfined()) {
      var state = arena.allocate(Linker.Option.captureStateLayout());
      int file = (int) Calls.OPEN.invokeExact(state, arena.allocateFrom(path.toString()), OPEN);
      if (file < 0) {
        return errno(state) == EAGAIN;
      }
      try {
        return (int) Calls.FCNTL.invokeExact(state, file, F_SETSIG, SIGURG) == 0
            && (int) Calls.FCNTL.invokeExact(state, file, F_SETLEASE, F_RDLCK) < 0
            && errno(state) == EAGAIN;
      } finally {
        // Gives the lease back, too.
        int _ = (int) Calls.CLOSE.invokeExact(state, file);
      }
    } catch (Throwable e) {
      throw new IllegalStateException("files cannot be leased", e);
    }
  }

  private static int errno(MemorySegment state) {
    var layout = Linker.Option.captureStateLayout();
    return state.get(JAVA_INT, layout.byteOffset(PathElement.groupElement("errno")));
  }

  /// Found when they are first needed.
  private static final class Calls {
    static final MethodHandle OPEN =
        find("open", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT));
    static final MethodHandle FCNTL =
        find(
            "fcntl",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT),
            Linker.Option.firstVariadicArg(2));
    static final MethodHandle CLOSE = find("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));

    // The signatures are those of POSIX, on which the whole safety of the calls rests.
    @SuppressWarnings("restricted")
    private static MethodHandle find(
        String name, FunctionDescriptor signature, Linker.Option... more) {
      var options = Arrays.copyOf(more, more.length + 1);
      options[more.length] = ERRNO;
      return LINKER.downcallHandle(
          LINKER.defaultLookup().find(name).orElseThrow(), signature, options);
    }
  }
}
