package io.kintsugi.storage.driver.local;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout.PathElement;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.lang.ref.Reference;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The Linux calls behind [PathHandle] and [SharedFileLock]. They fail with the exceptions that the
/// JDK uses for the same errors. An `entry` is a path of which only the last segment is passed to
/// the kernel.
final class DescriptorCalls {
  private static final String ARCHITECTURE = System.getProperty("os.arch");
  private static final boolean ARM_FLAGS = Set.of("aarch64", "ppc64le").contains(ARCHITECTURE);

  /// With other flag values, links would be followed silently, so other platforms are refused.
  private static final boolean SUPPORTED =
      System.getProperty("os.name").equals("Linux")
          && (ARM_FLAGS || Set.of("amd64", "riscv64", "s390x").contains(ARCHITECTURE))
          && Files.isDirectory(Path.of("/proc/self/fd"));

  private static final int AT_FDCWD = -100;
  private static final int O_DIRECTORY = ARM_FLAGS ? 040000 : 0200000;
  private static final int O_NOFOLLOW = ARM_FLAGS ? 0100000 : 0400000;
  private static final int O_WRONLY = 1;
  private static final int O_NOCTTY = 0400;
  private static final int O_NONBLOCK = 04000;
  private static final int O_CLOEXEC = 02000000;
  private static final int O_PATH = 010000000;

  private static final int RENAME_EXCHANGE = 2;
  private static final int FALLOC_FL_KEEP_SIZE = 1;
  private static final int SYNC_FILE_RANGE_WRITE = 2;
  private static final int SYNC_FILE_RANGE_WRITE_AND_WAIT = 7;
  private static final int SEEK_END = 2;
  private static final int RWF_NOWAIT = 8;
  private static final int POSIX_FADV_SEQUENTIAL = 2;
  private static final int POSIX_FADV_WILLNEED = 3;

  private static final long FS_IOC_FIEMAP = 0xC020660BL;

  /// The size of a `struct fiemap` with one extent, followed by the offsets of its fields.
  private static final int FIEMAP_BYTES = 88;

  private static final int FM_LENGTH = 8;
  private static final int FM_EXTENT_COUNT = 24;
  private static final int FE_PHYSICAL = 40;

  static final int EOPNOTSUPP = 95;
  private static final int ENOENT = 2;
  private static final int EINTR = 4;
  private static final int EIO = 5;
  private static final int EACCES = 13;
  private static final int EEXIST = 17;
  private static final int ENOTDIR = 20;
  private static final int ENOSPC = 28;

  private interface Call {
    int invoke(MemorySegment state, MemorySegment name) throws Throwable;
  }

  private DescriptorCalls() {}

  static int openRoot(Path root) throws IOException {
    if (!SUPPORTED) {
      throw new IOException("local and nfs origins require 64-bit Linux with /proc mounted");
    }
    return openAt(AT_FDCWD, LocalFileNameCodec.encode(root.toString()), O_PATH | O_DIRECTORY);
  }

  static int openDirectory(int directory, Path entry) throws IOException {
    return openAt(
        directory, LocalFileNameCodec.encodeFileName(entry), O_PATH | O_NOFOLLOW | O_DIRECTORY);
  }

  /// Opens a link itself instead of its target.
  static int openEntry(int directory, Path entry) throws IOException {
    return openAt(directory, LocalFileNameCodec.encodeFileName(entry), O_PATH | O_NOFOLLOW);
  }

  static int openForReading(Path file) throws IOException {
    return openAt(AT_FDCWD, LocalFileNameCodec.encode(file.toString()), O_NONBLOCK);
  }

  /// Opens a file for reading with one call. Only the last segment is known not to be a link.
  static int openUnlessLink(byte[] path) throws IOException {
    return openAt(AT_FDCWD, path, O_NOFOLLOW | O_NONBLOCK | O_NOCTTY);
  }

  static boolean canReadCached() {
    return SUPPORTED && Linker.nativeLinker().defaultLookup().find("preadv2").isPresent();
  }

  /// Returns the number of bytes read, or the negated error number.
  ///
  /// @param wait false to read only as much as the page cache holds
  static long read(int descriptor, MemorySegment target, long position, boolean wait) {
    int flags = wait ? 0 : RWF_NOWAIT;
    try (var arena = Arena.ofConfined()) {
      var state = arena.allocate(Linker.Option.captureStateLayout());
      var vector = arena.allocateFrom(JAVA_LONG, target.address(), target.byteSize());
      long read =
          (long) CachedReads.PREADV2.invokeExact(state, descriptor, vector, 1, position, flags);
      return read >= 0 ? read : -state.get(JAVA_INT, LibC.ERRNO_OFFSET);
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call preadv2", e);
    } finally {
      Reference.reachabilityFence(target);
    }
  }

  /// Starts reading a range into the page cache. A later read reports any error.
  static void prefetch(int descriptor, long position, long lengthBytes) {
    advise(descriptor, position, lengthBytes, POSIX_FADV_WILLNEED);
  }

  /// Reads a range into the page cache without copying it, by sending it to `/dev/null`. Returns
  /// the number of bytes, or -1.
  static long load(int descriptor, long position, long lengthBytes) {
    advise(descriptor, 0, 0, POSIX_FADV_SEQUENTIAL);
    int sink;
    try {
      sink = openAt(AT_FDCWD, LocalFileNameCodec.encode("/dev/null"), O_WRONLY);
    } catch (IOException _) {
      return -1;
    }
    try (var arena = Arena.ofConfined()) {
      var offset = arena.allocateFrom(JAVA_LONG, position);
      return (long) CachedReads.SENDFILE.invokeExact(sink, descriptor, offset, lengthBytes);
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call sendfile", e);
    } finally {
      close(sink);
    }
  }

  private static void advise(int descriptor, long position, long lengthBytes, int advice) {
    try {
      int _ = (int) CachedReads.FADVISE.invokeExact(descriptor, position, lengthBytes, advice);
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call posix_fadvise", e);
    }
  }

  /// Allocates the blocks of a file up to `end` without changing its size. Returns false if the
  /// file system cannot.
  static boolean allocate(Path file, long end) throws IOException {
    int descriptor = openAt(AT_FDCWD, LocalFileNameCodec.encode(file.toString()), O_WRONLY);
    try {
      return (int) Writes.FALLOCATE.invokeExact(descriptor, FALLOC_FL_KEEP_SIZE, 0L, end) == 0;
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call fallocate", e);
    } finally {
      close(descriptor);
    }
  }

  /// Sends the dirty pages of a file to the disk, if it can be opened. That does not make them
  /// durable. Fails only with a write error, which an old kernel would not repeat to fsync.
  static void writeOut(String path, boolean wait) throws IOException {
    int descriptor;
    try {
      descriptor = openUnlessLink(LocalFileNameCodec.encode(path));
    } catch (IOException _) {
      return;
    }
    int flags = wait ? SYNC_FILE_RANGE_WRITE_AND_WAIT : SYNC_FILE_RANGE_WRITE;
    try {
      call(
          new byte[0],
          (state, _) -> {
            int result = (int) Writes.SYNC_FILE_RANGE.invokeExact(state, descriptor, 0L, 0L, flags);
            int errno = state.get(JAVA_INT, LibC.ERRNO_OFFSET);
            return errno == EIO || errno == ENOSPC ? result : 0;
          });
    } finally {
      close(descriptor);
    }
  }

  /// Returns the size of an open file, or -1.
  static long sizeOf(int descriptor) {
    try {
      return (long) CachedReads.LSEEK.invokeExact(descriptor, 0L, SEEK_END);
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call lseek", e);
    }
  }

  /// Returns the physical offset of a file's first extent, or 0 if the file system reports none.
  static long deviceOffsetOf(int directory, Path entry) throws IOException {
    int file =
        openAt(
            directory,
            LocalFileNameCodec.encodeFileName(entry),
            O_NOFOLLOW | O_NONBLOCK | O_NOCTTY);
    try (var arena = Arena.ofConfined()) {
      var map = arena.allocate(FIEMAP_BYTES, Long.BYTES);
      map.set(JAVA_LONG, FM_LENGTH, 1);
      map.set(JAVA_INT, FM_EXTENT_COUNT, 1);
      int result = (int) LibC.IOCTL.invokeExact(file, FS_IOC_FIEMAP, map);
      return result == 0 ? map.get(JAVA_LONG, FE_PHYSICAL) : 0;
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call ioctl", e);
    } finally {
      close(file);
    }
  }

  /// Calls `fcntl` with a command that takes a pointer.
  static void control(int descriptor, int command, MemorySegment argument) throws IOException {
    call(
        new byte[0],
        (state, _) -> (int) LibC.FCNTL.invokeExact(state, descriptor, command, argument));
  }

  static void createDirectory(int directory, Path entry, int mode) throws IOException {
    call(
        LocalFileNameCodec.encodeFileName(entry),
        (state, name) -> (int) LibC.MKDIRAT.invokeExact(state, directory, name, mode));
  }

  /// Swaps two entries atomically. Returns false if one is missing or the file system cannot.
  static boolean exchange(int directory, Path first, Path second) throws IOException {
    var rename = Renames.RENAMEAT2;
    if (rename == null) {
      return false;
    }
    var bytes = LocalFileNameCodec.encodeFileName(second);
    try (var arena = Arena.ofConfined()) {
      var other = arena.allocateFrom(JAVA_BYTE, Arrays.copyOf(bytes, bytes.length + 1));
      Call swap =
          (_, name) ->
              (int) rename.invokeExact(directory, name, directory, other, RENAME_EXCHANGE) == 0
                  ? 1
                  : 0;
      return call(LocalFileNameCodec.encodeFileName(first), swap) == 1;
    }
  }

  private static int openAt(int directory, byte[] path, int flags) throws IOException {
    return call(
        path,
        (state, name) ->
            (int) LibC.OPENAT.invokeExact(state, directory, name, flags | O_CLOEXEC, 0));
  }

  /// Nothing is written through these descriptors, so there is no error to report.
  static void close(int descriptor) {
    try {
      int _ = (int) LibC.CLOSE.invokeExact(descriptor);
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call close", e);
    }
  }

  private static int call(byte[] path, Call call) throws IOException {
    try (var arena = Arena.ofConfined()) {
      var state = arena.allocate(Linker.Option.captureStateLayout());
      var name = arena.allocate(path.length + 1L);
      MemorySegment.copy(path, 0, name, JAVA_BYTE, 0, path.length);
      while (true) {
        int result = call.invoke(state, name);
        if (result >= 0) {
          return result;
        }
        int errno = state.get(JAVA_INT, LibC.ERRNO_OFFSET);
        if (errno != EINTR) {
          throw toException(name.getString(0), errno);
        }
      }
    } catch (IOException e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call the C library", e);
    }
  }

  // strerror returns a terminated string, so reading it stays in bounds.
  @SuppressWarnings("restricted")
  private static IOException toException(String name, int errno) throws Throwable {
    return switch (errno) {
      case ENOENT -> new NoSuchFileException(name);
      case EACCES -> new AccessDeniedException(name);
      case EEXIST -> new FileAlreadyExistsException(name);
      case ENOTDIR -> new NotDirectoryException(name);
      default -> {
        var text = (MemorySegment) LibC.STRERROR.invokeExact(errno);
        yield new FileSystemException(name, null, text.reinterpret(Integer.MAX_VALUE).getString(0));
      }
    };
  }

  /// Separate from [LibC], because some C libraries lack `preadv2`.
  private static final class CachedReads {
    static final MethodHandle PREADV2 =
        LibC.find(
            "preadv2",
            FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_INT, JAVA_LONG, JAVA_INT),
            LibC.ERRNO);
    static final MethodHandle FADVISE =
        LibC.find(
            "posix_fadvise",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));
    static final MethodHandle SENDFILE =
        LibC.find(
            "sendfile", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, JAVA_INT, ADDRESS, JAVA_LONG));
    static final MethodHandle LSEEK =
        LibC.find("lseek", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, JAVA_LONG, JAVA_INT));
  }

  private static final class Renames {
    static final @Nullable MethodHandle RENAMEAT2 =
        CLibrary.find(
            "renameat2",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT, ADDRESS, JAVA_INT));
  }

  private static final class Writes {
    static final MethodHandle FALLOCATE =
        LibC.find(
            "fallocate", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG));
    static final MethodHandle SYNC_FILE_RANGE =
        LibC.find(
            "sync_file_range",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT),
            LibC.ERRNO);
  }

  /// Lazily initialized downcall handles.
  private static final class LibC {
    static final Linker.Option ERRNO = Linker.Option.captureCallState("errno");
    static final long ERRNO_OFFSET =
        Linker.Option.captureStateLayout().byteOffset(PathElement.groupElement("errno"));
    static final MethodHandle OPENAT =
        find(
            "openat",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT, JAVA_INT),
            Linker.Option.firstVariadicArg(3),
            ERRNO);
    static final MethodHandle MKDIRAT =
        find("mkdirat", FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT), ERRNO);
    static final MethodHandle IOCTL =
        find(
            "ioctl",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, ADDRESS),
            Linker.Option.firstVariadicArg(2));
    static final MethodHandle FCNTL =
        find(
            "fcntl",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS),
            Linker.Option.firstVariadicArg(2),
            ERRNO);
    static final MethodHandle CLOSE = find("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
    static final MethodHandle STRERROR = find("strerror", FunctionDescriptor.of(ADDRESS, JAVA_INT));

    // The native calls are safe only because the descriptors match the POSIX signatures.
    @SuppressWarnings("restricted")
    private static MethodHandle find(
        String name, FunctionDescriptor signature, Linker.Option... options) {
      var linker = Linker.nativeLinker();
      return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), signature, options);
    }
  }
}
