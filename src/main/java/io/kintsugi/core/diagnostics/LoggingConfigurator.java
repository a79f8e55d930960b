package io.kintsugi.core.diagnostics;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import io.kintsugi.core.KintsugiException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.LoggerFactory;

/// Configures logging to standard error and manages per-feature log levels at run time.
public final class LoggingConfigurator {
  private static final String ROOT = "root";
  private static final String BASE_PACKAGE = "io.kintsugi.";

  /// The packages that hold features and libraries.
  private static final List<String> GROUPS =
      List.of(
          "common",
          "core",
          "gateway",
          "maintenance",
          "metadata",
          "monitoring",
          "node",
          "storage",
          "tool");

  private static final List<String> LEVELS =
      List.of("trace", "debug", "info", "warn", "error", "off");

  private LoggingConfigurator() {}

  /// Sets the log format and levels of the process.
  ///
  /// @param format `text` or `json`
  /// @param levels levels by feature name or `root`
  public static void apply(String node, String format, Map<String, String> levels) {
    var context = context();
    var layout = new LogLayout(node, format.equals("json"));
    layout.setContext(context);
    layout.start();
    var encoder = new LayoutWrappingEncoder<ILoggingEvent>();
    encoder.setContext(context);
    encoder.setLayout(layout);
    encoder.start();
    var console = new ConsoleAppender<ILoggingEvent>();
    console.setContext(context);
    console.setTarget("System.err");
    console.setEncoder(encoder);
    console.start();
    var root = context.getLogger(Logger.ROOT_LOGGER_NAME);
    root.detachAndStopAllAppenders();
    root.addAppender(console);
    // Vert.x looks up a gauge by registering it again, which Micrometer logs for every bus message.
    context().getLogger("io.micrometer.core.instrument.MeterRegistry").setLevel(Level.ERROR);
    levels.forEach(LoggingConfigurator::setLevel);
  }

  /// Sets the level of one feature, or of `root`.
  public static void setLevel(String name, String level) {
    requireValidLevel(name, level);
    loggers(name).forEach(logger -> logger.setLevel(Level.toLevel(level)));
  }

  /// Makes a feature inherit the root level again, or sets `root` back to its default.
  public static void resetLevel(String name) {
    loggers(name).forEach(logger -> logger.setLevel(name.equals(ROOT) ? Level.INFO : null));
  }

  /// Throws INVALID_REQUEST for an unknown feature or level.
  public static void requireValidLevel(String name, String level) {
    var levelName = level.toLowerCase(Locale.ROOT);
    if (!LEVELS.contains(levelName)) {
      throw KintsugiException.invalid("level must be one of " + LEVELS + ", not " + level);
    }
    if (loggers(name).isEmpty()) {
      throw KintsugiException.invalid(
          "Unknown feature "
              + name
              + ". Use root, a group such as storage, or a feature as log lines name it, such as scan or importer.");
    }
  }

  /// Returns the explicitly set levels by feature.
  public static Map<String, String> levels() {
    var levels = new TreeMap<String, String>();
    levels.put(ROOT, levelName(context().getLogger(Logger.ROOT_LOGGER_NAME).getLevel()));
    for (var logger : context().getLoggerList()) {
      if (logger.getLevel() != null && logger.getName().startsWith(BASE_PACKAGE)) {
        levels.put(LogLayout.featureOf(logger.getName() + "."), levelName(logger.getLevel()));
      }
    }
    return levels;
  }

  private static String levelName(Level level) {
    return level.toString().toLowerCase(Locale.ROOT);
  }

  /// Returns the loggers of the group or the features with this name. Looks for the packages
  /// themselves, because a feature may not have created a logger yet.
  private static List<Logger> loggers(String name) {
    if (name.equals(ROOT)) {
      return List.of(context().getLogger(Logger.ROOT_LOGGER_NAME));
    }
    if (GROUPS.contains(name)) {
      return List.of(context().getLogger(BASE_PACKAGE + name));
    }
    return GROUPS.stream()
        .map(group -> BASE_PACKAGE + group + "." + name)
        .filter(candidate -> name.matches("[a-z0-9]{1,32}") && isPackage(candidate))
        .map(context()::getLogger)
        .toList();
  }

  private static boolean isPackage(String name) {
    var resource = "/" + name.replace('.', '/') + "/package-info.class";
    return LoggingConfigurator.class.getResource(resource) != null;
  }

  private static LoggerContext context() {
    return (LoggerContext) LoggerFactory.getILoggerFactory();
  }
}
