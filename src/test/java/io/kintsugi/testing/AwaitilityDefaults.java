package io.kintsugi.testing;

import org.awaitility.Awaitility;
import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;

/// Keeps one test's leftover threads from failing the next test.
///
/// By default, Awaitility rethrows the uncaught exceptions of every thread in the JVM. A worker
/// task that outlives its closed Vert.x instance throws one when it delivers its result.
public final class AwaitilityDefaults implements LauncherSessionListener {
  @Override
  public void launcherSessionOpened(LauncherSession session) {
    Awaitility.doNotCatchUncaughtExceptionsByDefault();
  }
}
