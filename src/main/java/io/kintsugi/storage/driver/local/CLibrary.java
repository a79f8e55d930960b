package io.kintsugi.storage.driver.local;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import org.jspecify.annotations.Nullable;

/// Finds functions of the C library. A call is safe only if its descriptor matches the function's
/// signature on 64-bit Linux.
final class CLibrary {

  private CLibrary() {}

  /// Returns null on another platform, or if the library lacks the function.
  @SuppressWarnings("restricted")
  static @Nullable MethodHandle find(
      String name, FunctionDescriptor signature, Linker.Option... options) {
    if (!System.getProperty("os.name").equals("Linux") || ValueLayout.ADDRESS.byteSize() != 8) {
      return null;
    }
    var linker = Linker.nativeLinker();
    var symbol = linker.defaultLookup().find(name);
    return symbol.map(address -> linker.downcallHandle(address, signature, options)).orElse(null);
  }
}
