package io.kintsugi.testing;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.AppenderBase;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.slf4j.LoggerFactory;

/// Fails a test class if its JVM or one of its nodes logs a programming error that the class does
/// not declare with [ExpectedErrors]. JUnit applies it to every class.
public final class UnexpectedErrorCheck
    implements BeforeAllCallback, BeforeEachCallback, AfterAllCallback {
  private static final Pattern UNEXPECTED =
      Pattern.compile(
          "Unhandled exception|Exception in thread|Request handler failed|Invariant violated|failed unexpectedly"
              + "|Internal error: (Assertion|NullPointer|ClassCast|\\w*IndexOutOfBounds"
              + "|ConcurrentModification|IllegalReferenceCount)");

  /// Work that ends after its Vert.x instance was closed cannot deliver its result.
  private static final String AFTER_SHUTDOWN =
      "RejectedExecutionException: (event executor terminated|.*\\[(Shutting down|Terminated))";

  /// Vert.x 5.2 logs this after each failed write to another node, because `SendContext.tryFail`
  /// always returns false. The sender has received the failure by then.
  private static final String FAILED_BUS_WRITE =
      "Promise already completed\\s+at \\S+Promise.fail\\S+\\s+at \\S+Promise.complete\\S+\\s+at \\S+FutureBase";

  private static final int MAX_ERRORS = 10_000;
  private static final int MAX_SHOWN = 5;
  private static final Queue<List<String>> ERRORS = new LinkedBlockingQueue<>(MAX_ERRORS);
  private static final Queue<BufferedReader> FILES = new ConcurrentLinkedQueue<>();
  private static final EventScanner APPENDER = new EventScanner();
  private static volatile String currentTest = "";

  /// Receives the lines of one log. The indented lines after an error are its stack trace.
  public static final class LineScanner implements Consumer<String> {
    private @Nullable List<String> error;

    @Override
    public void accept(String line) {
      if (line.startsWith(" ") || line.startsWith("\t")) {
        if (error != null) {
          error.add(line);
        }
      } else if (UNEXPECTED.matcher(line).find()) {
        error = new CopyOnWriteArrayList<>(List.of("During " + currentTest + ": " + line));
        ERRORS.offer(error);
      } else {
        error = null;
      }
    }
  }

  private static final class EventScanner extends AppenderBase<ILoggingEvent> {
    @Override
    protected void append(ILoggingEvent event) {
      var message = String.valueOf(event.getFormattedMessage());
      if (UNEXPECTED.matcher(message).find()) {
        var stack = ThrowableProxyUtil.asString(event.getThrowableProxy());
        ERRORS.offer(List.of("During " + currentTest + ": " + message, stack));
      }
    }
  }

  /// Also checks this log file when the class ends, even if it has been deleted by then.
  public static void watch(Path log) throws IOException {
    FILES.add(Files.newBufferedReader(log, ISO_8859_1));
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    beforeEach(context);
  }

  /// Attaches the appender each time, because a test may have reconfigured logging.
  @Override
  public void beforeEach(ExtensionContext context) {
    currentTest = context.getDisplayName();
    APPENDER.start();
    ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).addAppender(APPENDER);
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    if (!context.getEnclosingTestClasses().isEmpty()) {
      return;
    }
    for (var file = FILES.poll(); file != null; file = FILES.poll()) {
      file.lines().forEach(new LineScanner());
      file.close();
    }
    var declared = context.getRequiredTestClass().getAnnotation(ExpectedErrors.class);
    var expected =
        Pattern.compile(
            AFTER_SHUTDOWN
                + "|"
                + FAILED_BUS_WRITE
                + (declared == null ? "" : "|" + String.join("|", declared.value())));
    var unexpected = new ArrayList<String>();
    for (var error = ERRORS.poll(); error != null; error = ERRORS.poll()) {
      unexpected.add(String.join("\n", error));
    }
    unexpected.removeIf(expected.asPredicate());
    if (!unexpected.isEmpty()) {
      throw new AssertionError(
          "%d unexpected errors were logged. Fix them, or declare them with @ExpectedErrors.\n%s"
              .formatted(
                  unexpected.size(),
                  String.join("\n", unexpected.stream().limit(MAX_SHOWN).toList())));
    }
  }
}
