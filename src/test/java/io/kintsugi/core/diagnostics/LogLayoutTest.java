package io.kintsugi.core.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.LoggingEvent;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Vertx;
import io.vertx.core.internal.VertxInternal;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import io.vertx.junit5.VertxTestContext;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.slf4j.event.KeyValuePair;

/// Tests the text and JSON log formats (F10).
@ExtendWith(VertxExtension.class)
class LogLayoutTest {
  private static final String NAME = "io.kintsugi.maintenance.scan.ScanCoordinator";

  private final LogLayout text = new LogLayout("node-7", false);
  private final LogLayout json = new LogLayout("node-7", true);
  private final Logger logger = new LoggerContext().getLogger(NAME);

  private LoggingEvent event(String message, @Nullable Throwable thrown) {
    var event = new LoggingEvent("x", logger, Level.WARN, message, thrown, null);
    event.setInstant(Instant.parse("2026-01-02T03:04:05.678Z"));
    return event;
  }

  @Test
  void jsonContainsAllFields() {
    var event = event("damaged", null);
    event.addKeyValuePair(new KeyValuePair("task", "scan-1"));
    event.addKeyValuePair(new KeyValuePair("bucket", "b"));
    event.addKeyValuePair(new KeyValuePair("object", "a/\n\"k\""));
    event.addKeyValuePair(new KeyValuePair("code", FailureCode.CORRUPT));
    var line = json.doLayout(event);
    assertThat(line).endsWith("\n").containsOnlyOnce("\n");
    assertThat(new JsonObject(line))
        .isEqualTo(
            new JsonObject()
                .put("time", "2026-01-02T03:04:05.678Z")
                .put("level", "WARN")
                .put("node", "node-7")
                .put("feature", "scan")
                .putNull("trace")
                .put("task", "scan-1")
                .put("bucket", "b")
                .put("object", "a/\n\"k\"")
                .put("code", "CORRUPT")
                .put("message", "damaged"));
  }

  private JsonObject logJson(String template, @Nullable Object... arguments) {
    return new JsonObject(
        json.doLayout(new LoggingEvent("x", logger, Level.WARN, template, null, arguments)));
  }

  @Test
  void jsonHasTextFieldForEachPair() {
    var cause = "a \"quoted\" \\ value\nwith {} and spaces";
    var line =
        logJson(
            "Origin {} \\{} origin={} cause=\"{}\" failures={} bucket={} ids={} reason={}",
            "failed",
            "nas",
            cause,
            3,
            "photos",
            new int[] {1, 2},
            null);
    assertThat(line.getMap())
        .containsEntry("origin", "nas")
        .containsEntry("cause", cause)
        .containsEntry("failures", "3")
        .containsEntry("bucket", "photos")
        .containsEntry("ids", "[1, 2]")
        .containsEntry("reason", null);
  }

  @Test
  void valuesCannotAddOrOverwriteFields() {
    var forged = "x\" level=ERROR trace=forged origin={} extra=1\",\"level\":\"ERROR";
    var line = logJson("Upload failed key={} origin={}", forged, "nas");
    assertThat(line.getMap())
        .containsEntry("key", forged)
        .containsEntry("origin", "nas")
        .containsEntry("level", "WARN")
        .containsEntry("trace", null)
        .doesNotContainKey("extra");
    assertThat(new JsonObject(json.doLayout(event(forged, null))).fieldNames())
        .doesNotContain("origin", "extra");
  }

  @Test
  void pairsDoNotReplaceTheFieldsOfTheEvent() {
    assertThat(logJson("Changed node={} level={} trace={}", "peer", "debug", "t").getMap())
        .containsEntry("node", "node-7")
        .containsEntry("level", "WARN")
        .containsEntry("trace", null)
        .containsEntry("message_node", "peer")
        .containsEntry("message_level", "debug");
  }

  @Test
  void errorPairIsKeptBesideTheStackTrace() {
    var line = logJson("Failed error={}", "disk full", new IllegalStateException("cause"));
    assertThat(line.getString("error")).isEqualTo("disk full");
    assertThat(line.getString("stack")).contains("IllegalStateException: cause");
  }

  @Test
  void libraryMessagesAddNoFields() {
    var library = new LoggerContext().getLogger("io.netty.Decoder");
    var event = new LoggingEvent("x", library, Level.WARN, "header={}", null, new Object[] {1});
    assertThat(new JsonObject(json.doLayout(event)).fieldNames()).doesNotContain("header");
  }

  @Test
  void jsonKeepsStackTraceOnOneLine() {
    var line = json.doLayout(event("failed", new IllegalStateException("two\nlines")));
    assertThat(line).containsOnlyOnce("\n");
    assertThat(new JsonObject(line).getString("stack"))
        .contains("two\nlines", "IllegalStateException", "\tat ");
  }

  @Test
  void takesCodeFromLoggedException() {
    var line = json.doLayout(event("failed", KintsugiException.of(FailureCode.TIMEOUT, "late")));
    assertThat(new JsonObject(line).getString("code")).isEqualTo("TIMEOUT");
  }

  @Test
  void textReplacesControlCharacters() {
    var event = event("first\r\n2026-01-01 forged\u001b[2J", null);
    event.addKeyValuePair(new KeyValuePair("object", "key\n2026 forged"));
    assertThat(text.doLayout(event))
        .isEqualTo(
            "2026-01-02T03:04:05.678Z WARN  scan     first 2026-01-01 forged [2J"
                + " object=key 2026 forged\n");
  }

  @Test
  void textIndentsStackTrace() {
    var lines =
        text.doLayout(event("failed", new IllegalStateException("two\n2026 forged"))).lines();
    assertThat(lines)
        .hasSizeGreaterThan(3)
        .element(0)
        .isEqualTo("2026-01-02T03:04:05.678Z WARN  scan     failed");
    assertThat(text.doLayout(event("x", new IllegalStateException("a\nb"))).lines().skip(1))
        .allMatch(line -> line.startsWith("    "));
  }

  @Test
  void includesCurrentTraceId(Vertx vertx, VertxTestContext test) {
    ((VertxInternal) vertx)
        .createEventLoopContext()
        .duplicate()
        .runOnContext(_ ->
            test.verify(() -> {
              TraceContext.set("t-1");
              assertThat(text.doLayout(event("x", null))).endsWith(" x trace=t-1\n");
              assertThat(new JsonObject(json.doLayout(event("x", null))).getString("trace"))
                  .isEqualTo("t-1");
              test.completeNow();
            }));
  }

  @Test
  void derivesFeatureFromPackage() {
    assertThat(LogLayout.featureOf(NAME)).isEqualTo("scan");
    assertThat(LogLayout.featureOf("io.kintsugi.node.KintsugiNode")).isEqualTo("node");
    assertThat(LogLayout.featureOf("io.vertx.core.impl.VertxImpl")).isEqualTo("VertxImpl");
  }
}
