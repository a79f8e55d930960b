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

  private static final int KILLED = 128 + SIGKILL;

  /// The suffix that excludes hits during startup from the count.
  private static final String SERVING = "serving";

  private final CrashPoint point;
  private final int passing;
  private volatile boolean counts;
  private final AtomicInteger passed = new AtomicInteger();
  private final int pid = (int) ProcessHandle.current().pid();

  /// Resolved eagerly so that no class loading delays the kill.
  private final @Nullable MethodHandle kill = findKill();

  private CrashInjector(CrashPoint point, int passing, boolean counts) {
    this.point = point;
    this.passing = passing;
    this.counts = counts;
  }

  /// Parses `<point>[:<occurrence>[:serving]]`. Returns null if `spec` is null.
  static @Nullable CrashInjector of(@Nullable String text) {
    if (text == null) {
      return null;
    }
    var words = text.split(":", 3);
    var point =
        Arrays.stream(CrashPoint.values())
            .filter(known -> known.word().equals(words[0]))
            .findFirst()
            .orElseThrow(() -> refused(text));
    var passing = words.length == 1 ? "1" : words[1];
    if (!passing.matches("[1-9][0-9]{0,5}") || (words.length == 3 && !words[2].equals(SERVING))) {
      throw refused(text);
    }
    return new CrashInjector(point, Integer.parseInt(passing), words.length < 3);
  }

  private static IllegalArgumentException refused(String text) {
    return new IllegalArgumentException(
        CrashPoint.PROPERTY + " must be <point>[:<occurrence>[:serving]], not '" + text + "'");
  }

  void serving() {
    counts = true;
  }

  void pass(CrashPoint here) {
    if (here == point && counts && passed.incrementAndGet() == passing) {
      die();
    }
  }

  private void die() {
    if (kill != null) {
      try {
        int _ = (int) kill.invokeExact(pid, SIGKILL);
      } catch (Throwable e) {
        Runtime.getRuntime().halt(KILLED);
      }
    }
    // Fallback for platforms without kill(2). The effect on files is the same.
    Runtime.getRuntime().halt(KILLED);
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
    return point.word() + ":" + passing;
  }
}
