package io.kintsugi.core.diagnostics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.json.JsonObject;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tests per-feature log levels and the log format (F9).
class LoggingConfiguratorTest {
  private static final Logger DELTA_LOG = LoggerFactory.getLogger("io.kintsugi.core.delta.Scanner");
  private static final Logger ERASURE_LOG =
      LoggerFactory.getLogger("io.kintsugi.core.erasure.Healer");

  private final LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
  private final PrintStream standardError = System.err;
  private final ByteArrayOutputStream written = new ByteArrayOutputStream();

  @BeforeEach
  void redirect() {
    System.setErr(new PrintStream(written, true, UTF_8));
  }

  @AfterEach
  void restore() {
    System.setErr(standardError);
    for (var name : new String[] {"core.delta", "core.erasure", "node"}) {
      context.getLogger("io.kintsugi." + name).setLevel(null);
    }
    LoggingConfigurator.apply("node-1", "text", Map.of("root", "info"));
  }

  @Test
  void levelChangeAppliesToOneFeatureImmediately() {
    LoggingConfigurator.apply("node-1", "text", Map.of("root", "info", "delta", "debug"));
    assertThat(DELTA_LOG.isDebugEnabled()).isTrue();
    assertThat(ERASURE_LOG.isDebugEnabled()).isFalse();
    LoggingConfigurator.setLevel("delta", "WARN");
    LoggingConfigurator.setLevel("erasure", "trace");
    assertThat(DELTA_LOG.isInfoEnabled()).isFalse();
    assertThat(ERASURE_LOG.isTraceEnabled()).isTrue();
    assertThat(LoggingConfigurator.levels())
        .containsEntry("root", "info")
        .containsEntry("delta", "warn")
        .containsEntry("erasure", "trace");
  }

  @Test
  void featuresDoNotInheritNodeLevel() {
    LoggingConfigurator.setLevel("node", "error");
    assertThat(context.getLogger("io.kintsugi.node.KintsugiNode").getEffectiveLevel())
        .isEqualTo(Level.ERROR);
    assertThat(DELTA_LOG.isInfoEnabled()).isTrue();
    assertThat(LoggingConfigurator.levels()).containsEntry("node", "error");
  }

  @Test
  void rejectsUnknownLevelOrFeature() {
    assertThatThrownBy(() -> LoggingConfigurator.setLevel("delta", "loud"))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST))
        .hasMessageContaining("loud");
    assertThatThrownBy(() -> LoggingConfigurator.setLevel("Not A Feature", "info"))
        .isInstanceOf(KintsugiException.class);
  }

  @Test
  void writesJsonLinesToStandardError() {
    LoggingConfigurator.apply("node-3", "json", Map.of());
    DELTA_LOG.atInfo().addKeyValue("task", "t").log("one");
    DELTA_LOG.atError().setCause(new IllegalStateException("x\ny")).log("two");
    var messages = new ArrayList<String>();
    // Other tests may log concurrently.
    for (var line :
        written.toString(UTF_8).lines().filter(text -> text.contains("delta")).toList()) {
      var event = new JsonObject(line);
      assertThat(event.getString("node")).isEqualTo("node-3");
      messages.add(event.getString("message"));
    }
    assertThat(messages).containsExactly("one", "two");
  }
}
