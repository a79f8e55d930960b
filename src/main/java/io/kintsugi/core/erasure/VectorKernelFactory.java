package io.kintsugi.core.erasure;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.util.List;
import java.util.stream.Stream;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.VectorSpecies;

/// Creates the vector kernels that this CPU supports. Using this class without the vector module
/// throws [LinkageError].
final class VectorKernelFactory {
  private VectorKernelFactory() {}

  /// Returns the kernels, widest first. Widths above the CPU's own are excluded because emulation
  /// is thousands of times slower.
  static List<CodingKernel> kernels() {
    int widestBits = ByteVector.SPECIES_PREFERRED.vectorBitSize();
    return Stream.of(ByteVector.SPECIES_512, ByteVector.SPECIES_256, ByteVector.SPECIES_128)
        .filter(species -> species.vectorBitSize() <= widestBits)
        .map(VectorKernelFactory::kernelFor)
        .toList();
  }

  private static CodingKernel kernelFor(VectorSpecies<Byte> species) {
    var kernel = defineKernel(species);
    return species.equals(ByteVector.SPECIES_256) ? new SixPlusTwoKernel(kernel) : kernel;
  }

  private static CodingKernel defineKernel(VectorSpecies<Byte> species) {
    try (var bytes = VectorKernel.class.getResourceAsStream("VectorKernel.class")) {
      if (bytes == null) {
        throw new NoClassDefFoundError("VectorKernel.class was not found on the class path");
      }
      var kernel =
          MethodHandles.lookup()
              .defineHiddenClassWithClassData(bytes.readAllBytes(), species, true)
              .lookupClass()
              .getDeclaredConstructor()
              .newInstance();
      return (CodingKernel) kernel;
    } catch (IOException | ReflectiveOperationException e) {
      throw new LinkageError(
          "Cannot define the " + species.vectorBitSize() + "-bit vector kernel", e);
    }
  }
}
