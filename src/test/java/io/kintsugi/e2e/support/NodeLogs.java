package io.kintsugi.e2e.support;

import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/// JUnit extension that prints the nodes' recent log lines when a test fails.
public final class NodeLogs implements AfterTestExecutionCallback {
  @Override
  public void afterTestExecution(ExtensionContext context) {
    context
        .getExecutionException()
        .ifPresent(_ ->
            System.err.println(
                context.getDisplayName() + " failed; node log:\n" + RunningNode.allLogTails()));
  }
}
