package io.kintsugi.e2e.support;

import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/// Makes the nodes of a test class treat every origin as a disk or server of its own, although the
/// directories share a file system and the servers a host. The nodes of a [RunningCluster] do by
/// default. `FailureDomainIT` covers the detection.
public final class SimulatedHardware implements BeforeAllCallback, AfterAllCallback {
  public static final String JVM_OPTION = "-Dkintsugi.test.simulatedHardware=true";
  public static final String OFF = "-Dkintsugi.test.simulatedHardware=false";

  private static volatile boolean enabled;

  static boolean isEnabled() {
    return enabled;
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    enabled = true;
  }

  @Override
  public void afterAll(ExtensionContext context) {
    enabled = false;
  }
}
