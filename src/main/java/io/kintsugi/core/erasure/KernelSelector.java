package io.kintsugi.core.erasure;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/// Selects the [CodingKernel] for this process.
///
/// The scalar kernel is used at startup, because vector code is hundreds of times slower until the
/// JIT has compiled it. A vector kernel takes over once it is warmed up, matches the scalar output
/// and is measurably faster.
public final class KernelSelector {
  private static final AtomicBoolean STARTED = new AtomicBoolean();
  private static final CountDownLatch SELECTED = new CountDownLatch(1);
  private static volatile CodingKernel active = ScalarKernel.INSTANCE;

  private KernelSelector() {}

  /// `vector-512`, `vector-256-6+2`, `vector-256`, `vector-128` or `scalar`.
  public static String activeName() {
    return active.name();
  }

  /// Starts the selection on a background thread. Idempotent.
  public static void warmUp() {
    if (STARTED.compareAndSet(false, true)) {
      Thread.ofPlatform().daemon().name("erasure-warm-up").start(KernelSelector::select);
    }
  }

  /// Starts the selection if necessary and waits until it completes or the timeout expires.
  public static void awaitSelection(Duration timeout) {
    warmUp();
    try {
      boolean _ = SELECTED.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  static CodingKernel current() {
    return active;
  }

  /// Returns the kernels supported here, widest first and scalar last.
  static List<CodingKernel> candidates() {
    var kernels = new ArrayList<CodingKernel>();
    try {
      kernels.addAll(VectorKernelFactory.kernels());
    } catch (LinkageError _) {
      // The JVM runs without the vector module; activeName() will report the scalar kernel.
    }
    kernels.add(ScalarKernel.INSTANCE);
    return kernels;
  }

  private static void select() {
    try {
      active = KernelSelfTest.selectFastest(candidates());
    } finally {
      SELECTED.countDown();
    }
  }
}
