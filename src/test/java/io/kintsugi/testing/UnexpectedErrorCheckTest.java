package io.kintsugi.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectMethod;

import io.kintsugi.core.diagnostics.InvariantCheck.ThreadConfinement;
import io.kintsugi.core.diagnostics.ProcessMeters;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/// Runs tests that pass but log an error, and checks that JUnit fails their class.
class UnexpectedErrorCheckTest {
  @EnabledIf("isRequested")
  @ExpectedErrors("on purpose")
  static class Examples {
    @TempDir private Path directory;

    static boolean isRequested(ExtensionContext context) {
      return context.getConfigurationParameter("examples").isPresent();
    }

    @Test
    void throwsOnEventLoop() {
      var vertx = ProcessMeters.vertxBuilder().build();
      ProcessMeters.countUnhandledExceptions(vertx);
      vertx.runOnContext(_ -> {
        throw new IllegalStateException("in a handler");
      });
      await()
          .untilAsserted(() ->
              assertThat(ProcessMeters.scrape(vertx).await())
                  .contains("kintsugi_unhandled_exceptions_total 1.0"));
      vertx.close().await();
    }

    @Test
    void usesTwoThreads() throws InterruptedException {
      var confinement = new ThreadConfinement();
      Thread.ofPlatform().name("first").start(confinement::holds).join();
      assertThat(confinement.holds()).isFalse();
    }

    @Test
    void nodeLogsError() throws IOException {
      logInNode("in a node");
    }

    @Test
    void nodeLogsDeclaredError() throws IOException {
      logInNode("on purpose");
    }

    private void logInNode(String message) throws IOException {
      var lines = List.of("ERROR Request handler failed", "    " + message, "INFO on purpose");
      UnexpectedErrorCheck.watch(Files.write(directory.resolve("log"), lines));
    }
  }

  private static List<Throwable> failuresOf(String example) {
    var listener = new SummaryGeneratingListener();
    var request =
        LauncherDiscoveryRequestBuilder.request()
            .selectors(selectMethod(Examples.class, example))
            .configurationParameter("examples", "true");
    LauncherFactory.create().execute(request.build(), listener);
    assertThat(listener.getSummary().getTestsSucceededCount()).isOne();
    return listener.getSummary().getFailures().stream().map(f -> f.getException()).toList();
  }

  @ParameterizedTest
  @CsvSource({
    "throwsOnEventLoop, in a handler",
    "usesTwoThreads, confined to first",
    "nodeLogsError, in a node"
  })
  void loggedErrorFailsTheClass(String example, String message) {
    assertThat(failuresOf(example)).singleElement().asString().contains(example, message);
  }

  @Test
  void declaredErrorPasses() {
    assertThat(failuresOf("nodeLogsDeclaredError")).isEmpty();
  }
}
