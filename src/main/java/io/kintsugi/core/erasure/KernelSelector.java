package io.kintsugi.core.erasure;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Selects the [CodingKernel] for this process.
///
/// The scalar kernel is used at startup, because vector code is hundreds of times slower until the
/// JIT has compiled it. A vector kernel takes over once it is warmed up, matches the scalar output
/// and is measurably faster. On a busy machine the JIT may not get to it in time, so the choice is
/// repeated while the scalar kernel wins.
public final class KernelSelector {
  private static final Logger LOG = LoggerFactory.getLogger(KernelSelector.class);
  private static final Duration FIRST_RETRY_DELAY = Duration.ofSeconds(30);

  /// The delays grow, so that a processor without vector instructions wastes little time.
  private static final int RETRY_DELAY_FACTOR = 3;

  private static final Duration MAX_RETRY_DELAY = Duration.ofHours(1);

  private static final AtomicBoolean STARTED = new AtomicBoolean();
  private static final CountDownLatch NEEDED = new CountDownLatch(1);
  private static final CountDownLatch SELECTED = new CountDownLatch(1);
  private static volatile CodingKernel active = ScalarKernel.INSTANCE;

  private KernelSelector() {}

  /// `vector-512`, `vector-256-6+2`, `vector-128` or `scalar`.
  public static String activeName() {
    return active.name();
  }

  /// Runs the selection on a background thread, as soon as a cell is coded and at the latest after
  /// this delay. Only the first call has an effect.
  public static void warmUpWithin(Duration delay) {
    if (STARTED.compareAndSet(false, true)) {
      Thread.ofPlatform().daemon().name("erasure-warm-up").start(() -> select(delay));
    }
  }

  /// Starts the selection if necessary and waits until it completes or the timeout expires.
  public static void awaitSelection(Duration timeout) {
    NEEDED.countDown();
    warmUpWithin(Duration.ZERO);
    try {
      boolean _ = SELECTED.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  static CodingKernel current() {
    NEEDED.countDown();
    return active;
  }

  /// Returns the kernels supported here, widest first and scalar last.
  static List<CodingKernel> candidates() {
    var kernels = new ArrayList<CodingKernel>();
    try {
      if (Boolean.getBoolean("kintsugi.loadVectorModule")) {
        // The JDK links no classes ahead of time if it starts with an incubating module. So with a
        // class cache, bin/kintsugi leaves the module to be added the way that agents add theirs.
        Class.forName("jdk.internal.module.Modules")
            .getMethod("loadModule", String.class)
            .invoke(null, "jdk.incubator.vector");
      }
      kernels.addAll(VectorKernelFactory.kernels());
    } catch (LinkageError | ReflectiveOperationException _) {
      // The JVM runs without the vector module; activeName() will report the scalar kernel.
    }
    kernels.add(ScalarKernel.INSTANCE);
    return kernels;
  }

  private static void select(Duration delay) {
    try {
      boolean _ = NEEDED.await(delay.toNanos(), TimeUnit.NANOSECONDS);
      selectWithRetries(
          candidates(),
          KernelSelfTest::select,
          Thread::sleep,
          kernel -> {
            active = kernel;
            SELECTED.countDown();
            LOG.debug("Erasure kernel selected kernel={}", kernel.name());
          });
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    } finally {
      SELECTED.countDown();
    }
  }

  interface Sleeper {
    void sleep(Duration delay) throws InterruptedException;
  }

  interface Chooser {
    CodingKernel choose(List<CodingKernel> candidates) throws InterruptedException;
  }

  /// Reports each choice, and returns once it is a vector kernel or there is none to choose.
  static void selectWithRetries(
      List<CodingKernel> candidates,
      Chooser chooser,
      Sleeper sleeper,
      Consumer<CodingKernel> listener)
      throws InterruptedException {
    var delay = FIRST_RETRY_DELAY;
    while (true) {
      var kernel = chooser.choose(candidates);
      listener.accept(kernel);
      if (candidates.size() == 1 || !kernel.equals(candidates.getLast())) {
        return;
      }
      sleeper.sleep(delay);
      delay = Collections.min(List.of(delay.multipliedBy(RETRY_DELAY_FACTOR), MAX_RETRY_DELAY));
    }
  }
}
