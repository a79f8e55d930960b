package io.kintsugi.core.erasure;

import java.lang.constant.ConstantDescs;
import java.lang.invoke.MethodHandles;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorSpecies;

/// The SIMD kernel. [VectorKernelFactory] defines a hidden copy of this class per vector width and
/// passes the species as class data, because the JIT needs it to be a constant.
///
/// Each byte takes two lookups in [CoefficientTables]. `selectFrom` uses only the low bits of an
/// index, so the low part needs no mask. The high part is shifted in 32-bit lanes; bits shifted in
/// from the neighboring byte are ignored by the selection or by the table.
///
/// Every loop processes two vectors per source. The JIT gives up on longer loops, which then run
/// ten times slower. Benchmark any change. `bin/compiler.options` names every method that handles
/// vectors.
final class VectorKernel implements CodingKernel {
  private static final VectorSpecies<Byte> SPECIES = species();
  private static final int LANES = SPECIES.length();
  private static final int LOW_BITS = Integer.numberOfTrailingZeros(LANES);
  private static final int STEP = 2 * LANES;
  private static final int STRIDE = CoefficientTables.STRIDE;
  private static final int HIGH_OFFSET = CoefficientTables.highOffset(LANES);

  @Override
  public String name() {
    return "vector-" + SPECIES.vectorBitSize();
  }

  @Override
  public int stepBytes() {
    return STEP;
  }

  @Override
  public void sum(int count, byte[][] sources, byte[] target, int from, int to) {
    for (int p = from; p < to; p += STEP) {
      var sum0 = ByteVector.zero(SPECIES);
      var sum1 = ByteVector.zero(SPECIES);
      for (int j = 0; j < count; j++) {
        byte[] source = sources[j];
        sum0 = add(sum0, load(source, p));
        sum1 = add(sum1, load(source, p + LANES));
      }
      store(sum0, target, p);
      store(sum1, target, p + LANES);
    }
  }

  @Override
  public void weightedSum(
      CoefficientTables weights, byte[][] sources, byte[] target, int from, int to) {
    byte[] tables = weights.tables;
    int count = weights.count();
    for (int p = from; p < to; p += STEP) {
      var sum0 = ByteVector.zero(SPECIES);
      var sum1 = ByteVector.zero(SPECIES);
      for (int j = 0; j < count; j++) {
        byte[] source = sources[j];
        var low = load(tables, j * STRIDE);
        var high = load(tables, j * STRIDE + HIGH_OFFSET);
        var data0 = load(source, p);
        var data1 = load(source, p + LANES);
        sum0 = add(add(sum0, data0.selectFrom(low)), highBits(data0).selectFrom(high));
        sum1 = add(add(sum1, data1.selectFrom(low)), highBits(data1).selectFrom(high));
      }
      store(sum0, target, p);
      store(sum1, target, p + LANES);
    }
  }

  @Override
  public void bothSums(
      CoefficientTables weights,
      byte[][] sources,
      byte[] plain,
      byte[] weighted,
      int from,
      int to) {
    byte[] tables = weights.tables;
    int count = weights.count();
    for (int p = from; p < to; p += STEP) {
      var plain0 = ByteVector.zero(SPECIES);
      var plain1 = ByteVector.zero(SPECIES);
      var sum0 = ByteVector.zero(SPECIES);
      var sum1 = ByteVector.zero(SPECIES);
      for (int j = 0; j < count; j++) {
        byte[] source = sources[j];
        var low = load(tables, j * STRIDE);
        var high = load(tables, j * STRIDE + HIGH_OFFSET);
        var data0 = load(source, p);
        var data1 = load(source, p + LANES);
        plain0 = add(plain0, data0);
        plain1 = add(plain1, data1);
        sum0 = add(add(sum0, data0.selectFrom(low)), highBits(data0).selectFrom(high));
        sum1 = add(add(sum1, data1.selectFrom(low)), highBits(data1).selectFrom(high));
      }
      store(plain0, plain, p);
      store(plain1, plain, p + LANES);
      store(sum0, weighted, p);
      store(sum1, weighted, p + LANES);
    }
  }

  private static ByteVector load(byte[] array, int p) {
    return ByteVector.fromArray(SPECIES, array, p);
  }

  /// The JIT must know the exact class of each vector that a method is called on. For a running sum
  /// it would need a profile, which it may not have yet, so no method is called on a sum.
  private static ByteVector add(ByteVector sum, ByteVector term) {
    return term.lanewise(VectorOperators.XOR, sum);
  }

  /// See [#add] for why the sum is not stored directly.
  private static void store(ByteVector sum, byte[] array, int p) {
    add(sum, ByteVector.zero(SPECIES)).intoArray(array, p);
  }

  private static ByteVector highBits(ByteVector data) {
    return data.reinterpretAsInts().lanewise(VectorOperators.LSHR, LOW_BITS).reinterpretAsBytes();
  }

  private static VectorSpecies<Byte> species() {
    try {
      VectorSpecies<?> species =
          MethodHandles.classData(
              MethodHandles.lookup(), ConstantDescs.DEFAULT_NAME, VectorSpecies.class);
      return species.check(byte.class);
    } catch (IllegalAccessException e) {
      throw new LinkageError("Cannot read the vector species from class data", e);
    }
  }
}
