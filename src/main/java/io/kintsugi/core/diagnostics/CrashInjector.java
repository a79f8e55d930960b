package io.kintsugi.core.diagnostics;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/// Kills this process when it reaches a [CrashPoint] for the n-th time.
///
/// The process sends itself SIGKILL, so all threads stop immediately, no shutdown hook runs and no
/// JVM buffer is flushed.
final class CrashInjector {
  private static final int SIGKILL = 9;

  private static final int SIGKILL_EXIT_CODE = 128 + SIGKILL;

  /// The suffix that excludes hits during startup from the count.
  private static final String SERVING = "serving";

  private final CrashPoint point;
  private final int occurrence;
  private volatile boolean counting;
  private final AtomicInteger hits = new AtomicInteger();
  private final int pid = (int) ProcessHandle.current().pid();

  /// Resolved eagerly so that no class loading delays the kill.
  private final @Nullable MethodHandle kill = findKill();

  private CrashInjector(CrashPoint point, int occurrence, boolean counting) {
    this.point = point;
    this.occurrence = occurrence;
    this.counting = counting;
  }

  /// Parses `<point>[:<occurrence>[:serving]]`. Returns null if `spec` is null.
  static @Nullable CrashInjector parse(@Nullable String spec) {
    if (spec == null) {
      return null;
    }
    var parts = spec.split(":", 3);
    var point =
        Arrays.stream(CrashPoint.values())
            .filter(candidate -> candidate.externalName().equals(parts[0]))
            .findFirst()
            .orElseThrow(() -> invalidSpec(spec));
    var occurrence = parts.length == 1 ? "1" : parts[1];
    if (!occurrence.matches("[1-9][0-9]{0,5}")
        || (parts.length == 3 && !parts[2].equals(SERVING))) {
      throw invalidSpec(spec);
    }
    return new CrashInjector(point, Integer.parseInt(occurrence), parts.length < 3);
  }

  private static IllegalArgumentException invalidSpec(String spec) {
    return new IllegalArgumentException(
        CrashPoint.PROPERTY + " must be <point>[:<occurrence>[:serving]], not '" + spec + "'");
  }

  void markServing() {
    counting = true;
  }

  void hit(CrashPoint reached) {
    if (reached == point && counting && hits.incrementAndGet() == occurrence) {
      killProcess();
    }
  }

  private void killProcess() {
    if (kill != null) {
      try {
        int _ = (int) kill.invokeExact(pid, SIGKILL);
      } catch (Throwable e) {
        Runtime.getRuntime().halt(SIGKILL_EXIT_CODE);
      }
    }
    // Fallback for platforms without kill(2). The effect on files is the same.
    Runtime.getRuntime().halt(SIGKILL_EXIT_CODE);
  }

  // The native call is safe because the descriptor matches the POSIX signature of kill(2).
  @SuppressWarnings("restricted")
  private static @Nullable MethodHandle findKill() {
    var linker = Linker.nativeLinker();
    var signature = FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT);
    return linker
        .defaultLookup()
        .find("kill")
        .map(symbol -> linker.downcallHandle(symbol, signature))
        .orElse(null);
  }

  @Override
  public String toString() {
    return point.externalName() + ":" + occurrence;
  }
}
