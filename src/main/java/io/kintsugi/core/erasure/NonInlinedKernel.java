package io.kintsugi.core.erasure;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;

/// Wraps a kernel to prevent the JIT from inlining its loops into callers.
///
/// When inlined, the loops sometimes exceed the compiler's limits, and vectors are then allocated
/// on the heap, which is several times slower. Calling through a non-constant method handle blocks
/// inlining for a few nanoseconds per call.
final class NonInlinedKernel implements CodingKernel {
  private static final MethodType SUM =
      voidMethod(int.class, byte[][].class, byte[].class, int.class, int.class);
  private static final MethodType WEIGHTED_SUM =
      voidMethod(CoefficientTables.class, byte[][].class, byte[].class, int.class, int.class);
  private static final MethodType BOTH_SUMS =
      voidMethod(
          CoefficientTables.class,
          byte[][].class,
          byte[].class,
          byte[].class,
          int.class,
          int.class);

  private final String name;
  private final int stepBytes;
  private final MethodHandle sum;
  private final MethodHandle weightedSum;
  private final MethodHandle bothSums;

  NonInlinedKernel(CodingKernel kernel) throws ReflectiveOperationException {
    var lookup = MethodHandles.lookup();
    this.name = kernel.name();
    this.stepBytes = kernel.stepBytes();
    this.sum = lookup.bind(kernel, "sum", SUM);
    this.weightedSum = lookup.bind(kernel, "weightedSum", WEIGHTED_SUM);
    this.bothSums = lookup.bind(kernel, "bothSums", BOTH_SUMS);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public int stepBytes() {
    return stepBytes;
  }

  @Override
  public void sum(int count, byte[][] sources, byte[] target, int from, int to) {
    try {
      sum.invokeExact(count, sources, target, from, to);
    } catch (Throwable e) {
      throw unchecked(e);
    }
  }

  @Override
  public void weightedSum(
      CoefficientTables weights, byte[][] sources, byte[] target, int from, int to) {
    try {
      weightedSum.invokeExact(weights, sources, target, from, to);
    } catch (Throwable e) {
      throw unchecked(e);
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
    try {
      bothSums.invokeExact(weights, sources, plain, weighted, from, to);
    } catch (Throwable e) {
      throw unchecked(e);
    }
  }

  private static MethodType voidMethod(Class<?>... parameters) {
    return MethodType.methodType(void.class, parameters);
  }

  /// Kernels throw no checked exceptions, so this propagates the original throwable.
  private static RuntimeException unchecked(Throwable e) {
    if (e instanceof Error error) {
      throw error;
    }
    return e instanceof RuntimeException exception ? exception : new IllegalStateException(e);
  }
}
