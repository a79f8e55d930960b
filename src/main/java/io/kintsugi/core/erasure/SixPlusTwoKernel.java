package io.kintsugi.core.erasure;

import static jdk.incubator.vector.ByteVector.fromArray;
import static jdk.incubator.vector.VectorOperators.XOR;

import java.util.Arrays;
import jdk.incubator.vector.ByteVector;
import jdk.incubator.vector.VectorSpecies;

/// Computes 6+2 parity without lookup tables and delegates all other matrices. It targets AVX2,
/// which cannot shuffle bytes across a 256-bit vector and needs dozens of instructions per table
/// lookup.
///
/// A weighted sum is a polynomial in x whose coefficient of x^i is the XOR of the sources whose
/// weight has bit i set. Horner's rule evaluates it with one doubling per power.
///
/// The doublings are unrolled and partial sums are shared because of JIT limits: it does not inline
/// large compiled vector methods and gives up on much longer loops. In either case vectors are
/// allocated on the heap and the loop is twenty times slower. Benchmark any change.
final class SixPlusTwoKernel implements CodingKernel {
  private static final VectorSpecies<Byte> SPECIES = ByteVector.SPECIES_256;
  private static final int LANES = SPECIES.length();

  /// The second row of the 6+2 parity matrix.
  private static final byte[] ROW = {1, (byte) 0xe1, (byte) 0x97, (byte) 0xac, 0x52, (byte) 0xc8};

  /// The field polynomial without its x^8 term, applied when a doubling overflows.
  private static final byte REDUCTION = 0x1d;

  private final CodingKernel delegate;

  SixPlusTwoKernel(CodingKernel delegate) {
    this.delegate = delegate;
  }

  @Override
  public String name() {
    return delegate.name() + "-6+2";
  }

  @Override
  public int stepBytes() {
    return delegate.stepBytes();
  }

  @Override
  public void sum(int count, byte[][] sources, byte[] target, int from, int to) {
    delegate.sum(count, sources, target, from, to);
  }

  @Override
  public void weightedSum(
      CoefficientTables weights, byte[][] sources, byte[] target, int from, int to) {
    if (!Arrays.equals(weights.coefficients, ROW)) {
      delegate.weightedSum(weights, sources, target, from, to);
      return;
    }
    // The weighted sum is stored last and overwrites the plain sum.
    computeParity(sources, target, target, from, to);
  }

  @Override
  public void bothSums(
      CoefficientTables weights,
      byte[][] sources,
      byte[] plain,
      byte[] weighted,
      int from,
      int to) {
    if (!Arrays.equals(weights.coefficients, ROW)) {
      delegate.bothSums(weights, sources, plain, weighted, from, to);
      return;
    }
    computeParity(sources, plain, weighted, from, to);
  }

  private static void computeParity(
      byte[][] sources, byte[] plain, byte[] weighted, int from, int to) {
    byte[] s0 = sources[0];
    byte[] s1 = sources[1];
    byte[] s2 = sources[2];
    byte[] s3 = sources[3];
    byte[] s4 = sources[4];
    byte[] s5 = sources[5];
    var zero = ByteVector.zero(SPECIES);
    var reduction = ByteVector.broadcast(SPECIES, REDUCTION);
    for (int p = from; p < to; p += LANES) {
      var d1 = fromArray(SPECIES, s1, p);
      var d2 = fromArray(SPECIES, s2, p);
      var d3 = fromArray(SPECIES, s3, p);
      var d4 = fromArray(SPECIES, s4, p);
      var d5 = fromArray(SPECIES, s5, p);
      var d12 = d1.lanewise(XOR, d2);
      var d13 = d1.lanewise(XOR, d3);
      var d23 = d2.lanewise(XOR, d3);
      var d24 = d2.lanewise(XOR, d4);
      var d35 = d3.lanewise(XOR, d5);
      var d012 = d12.lanewise(XOR, fromArray(SPECIES, s0, p));
      var d345 = d35.lanewise(XOR, d4);
      var d145 = d345.lanewise(XOR, d13);
      d012.lanewise(XOR, d345).intoArray(plain, p);
      var sum = d12.lanewise(XOR, d35);
      sum = sum.add(sum).lanewise(XOR, d145).lanewise(XOR, zero.blend(reduction, sum.lt(zero)));
      sum = sum.add(sum).lanewise(XOR, d13).lanewise(XOR, zero.blend(reduction, sum.lt(zero)));
      sum = sum.add(sum).lanewise(XOR, d24).lanewise(XOR, zero.blend(reduction, sum.lt(zero)));
      sum = sum.add(sum).lanewise(XOR, d35).lanewise(XOR, zero.blend(reduction, sum.lt(zero)));
      sum = sum.add(sum).lanewise(XOR, d23).lanewise(XOR, zero.blend(reduction, sum.lt(zero)));
      sum = sum.add(sum).lanewise(XOR, d24).lanewise(XOR, zero.blend(reduction, sum.lt(zero)));
      sum = sum.add(sum).lanewise(XOR, d012).lanewise(XOR, zero.blend(reduction, sum.lt(zero)));
      sum.intoArray(weighted, p);
    }
  }
}
