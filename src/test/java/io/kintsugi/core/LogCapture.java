package io.kintsugi.core;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.kintsugi.core.diagnostics.LogLayout;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.slf4j.LoggerFactory;

/// Captures the log events of one class as JSON until it is closed.
public final class LogCapture implements AutoCloseable {
  private final List<JsonObject> lines = new CopyOnWriteArrayList<>();
  private final LogLayout layout = new LogLayout("node-1", true);
  private final Logger logger;
  private final AppenderBase<ILoggingEvent> appender =
      new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
          lines.add(new JsonObject(layout.doLayout(event)));
        }
      };

  private LogCapture(Logger logger) {
    this.logger = logger;
    appender.setContext(logger.getLoggerContext());
    appender.start();
    logger.addAppender(appender);
  }

  public static LogCapture of(Class<?> loggerClass) {
    return new LogCapture((Logger) LoggerFactory.getLogger(loggerClass));
  }

  public static LogCapture ofAllLoggers() {
    return new LogCapture((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME));
  }

  public List<JsonObject> all() {
    return lines;
  }

  /// Returns the single event whose message starts with the given text.
  public JsonObject only(String message) {
    var found =
        lines.stream().filter(line -> line.getString("message").startsWith(message)).toList();
    if (found.size() != 1) {
      throw new AssertionError("one line '" + message + "' expected in " + lines);
    }
    return found.getFirst();
  }

  @Override
  public void close() {
    logger.detachAppender(appender);
    appender.stop();
  }
}
