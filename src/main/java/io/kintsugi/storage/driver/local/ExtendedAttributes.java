package io.kintsugi.storage.driver.local;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.origin.UserFileAttributes;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Calls the Linux `xattr` functions, because the JDK exposes only the `user` namespace and
/// therefore no ACLs. Values are Base64, and paths are those of a [PathHandle].
final class ExtendedAttributes {
  /// The kernel's limit for one value and for the list of names.
  private static final long MAX_BYTES = 64 << 10;

  private static final @Nullable MethodHandle LIST =
      CLibrary.find("listxattr", FunctionDescriptor.of(JAVA_LONG, ADDRESS, ADDRESS, JAVA_LONG));
  private static final @Nullable MethodHandle GET =
      CLibrary.find(
          "getxattr", FunctionDescriptor.of(JAVA_LONG, ADDRESS, ADDRESS, ADDRESS, JAVA_LONG));
  private static final @Nullable MethodHandle SET =
      CLibrary.find(
          "setxattr",
          FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS, ADDRESS, JAVA_LONG, JAVA_INT));
  private static final @Nullable MethodHandle REMOVE =
      CLibrary.find("removexattr", FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS));

  private ExtendedAttributes() {}

  static boolean isSupported(Path path) {
    try (var arena = Arena.ofConfined()) {
      return call(LIST, arena.allocateFrom(path.toString()), MemorySegment.NULL, 0L) >= 0;
    }
  }

  /// Omits attributes that this process may not read, but fails if an ACL is unreadable.
  static Map<String, String> readAll(Path path) throws IOException {
    var values = new HashMap<String, String>();
    try (var arena = Arena.ofConfined()) {
      var file = arena.allocateFrom(path.toString());
      var names = arena.allocate(MAX_BYTES);
      var value = arena.allocate(MAX_BYTES);
      long end = call(LIST, file, names, MAX_BYTES);
      long offset = 0;
      while (offset < end) {
        var name = names.getString(offset, ISO_8859_1);
        long length = call(GET, file, names.asSlice(offset), value, MAX_BYTES);
        if (length >= 0) {
          values.put(
              name,
              Base64.getEncoder().encodeToString(value.asSlice(0, length).toArray(JAVA_BYTE)));
        } else if (name.equals(UserFileAttributes.POSIX_ACL)) {
          throw new IOException("cannot read the ACL");
        }
        offset += name.length() + 1;
      }
    }
    return values;
  }

  /// Returns one value as text and not as Base64, or an empty string if it cannot be read.
  static String readText(Path path, String name) {
    try (var arena = Arena.ofConfined()) {
      var file = arena.allocateFrom(path.toString());
      var value = arena.allocate(MAX_BYTES);
      long length = call(GET, file, arena.allocateFrom(name), value, MAX_BYTES);
      return new String(value.asSlice(0, Math.max(0, length)).toArray(JAVA_BYTE), UTF_8);
    }
  }

  /// Returns false if the file system refuses the attribute.
  static boolean set(Path path, String name, String value) {
    try (var arena = Arena.ofConfined()) {
      var bytes = arena.allocateFrom(JAVA_BYTE, Base64.getDecoder().decode(value));
      return call(
              SET,
              arena.allocateFrom(path.toString()),
              arena.allocateFrom(name, ISO_8859_1),
              bytes,
              bytes.byteSize(),
              0)
          == 0;
    }
  }

  static void remove(Path path, String name) {
    try (var arena = Arena.ofConfined()) {
      call(REMOVE, arena.allocateFrom(path.toString()), arena.allocateFrom(name, ISO_8859_1));
    }
  }

  private static long call(@Nullable MethodHandle function, Object... arguments) {
    try {
      return function == null ? -1 : ((Number) function.invokeWithArguments(arguments)).longValue();
    } catch (Throwable e) {
      throw new IllegalStateException("Failed to call an xattr function", e);
    }
  }
}
