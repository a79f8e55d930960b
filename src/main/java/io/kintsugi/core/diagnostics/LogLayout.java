package io.kintsugi.core.diagnostics;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.LayoutBase;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Formats each log event as one line of text or JSON. The fields `task`, `bucket`, `object` and
/// `code` come from the event's key-value pairs (`code` also from a logged [KintsugiException]),
/// and `trace` from [TraceContext]. JSON also has a field for each `key={}` pair in the template of
/// a Kintsugi message, so the set of field names is bounded by the source code.
///
/// The text format replaces control characters and indents stack traces, so untrusted input cannot
/// forge a log line.
public final class LogLayout extends LayoutBase<ILoggingEvent> {
  private static final String BASE_PACKAGE = "io.kintsugi.";
  private static final List<String> FIELDS = List.of("task", "bucket", "object", "code");

  /// The field of the access log, which holds a JSON object.
  private static final String ACCESS = "access";

  /// Fields that describe the event itself. A pair with such a key gets the prefix `message_`.
  private static final Set<String> RESERVED =
      Set.of("time", "level", "node", "feature", "trace", "message", "stack");

  private static final Pattern CONTROL_CHARACTERS =
      Pattern.compile("[\\p{Cc}\\u061C\\u200E\\u200F\\u2028-\\u202E\\u2066-\\u2069]+");

  private final String node;
  private final boolean json;

  public LogLayout(String node, boolean json) {
    this.node = node;
    this.json = json;
  }

  @Override
  public String doLayout(ILoggingEvent event) {
    return json ? formatJson(event) : formatText(event);
  }

  private String formatJson(ILoggingEvent event) {
    var line =
        new JsonObject()
            .put("time", event.getInstant().toString())
            .put("level", event.getLevel().toString())
            .put("node", node)
            .put("feature", featureOf(event.getLoggerName()))
            .put("trace", TraceContext.current());
    FIELDS.forEach(name -> line.put(name, fieldValue(event, name)));
    line.put("message", event.getFormattedMessage());
    addMessageFields(line, event);
    var request = fieldValue(event, ACCESS);
    if (request != null) {
      line.put(ACCESS, new JsonObject(request));
    }
    var thrown = event.getThrowableProxy();
    if (thrown != null) {
      putIfAbsent(line, "error", thrown.getClassName() + ": " + thrown.getMessage());
      line.put("stack", ThrowableProxyUtil.asString(thrown));
    }
    return line.encode() + "\n";
  }

  /// Skips libraries, which may build their templates from untrusted text.
  private static void addMessageFields(JsonObject line, ILoggingEvent event) {
    var arguments = event.getArgumentArray();
    if (arguments != null && event.getLoggerName().startsWith(BASE_PACKAGE)) {
      LogFieldExtractor.extract(event.getMessage(), arguments)
          .forEach((key, value) ->
              putIfAbsent(line, RESERVED.contains(key) ? "message_" + key : key, value));
    }
  }

  private static void putIfAbsent(JsonObject line, String name, @Nullable String value) {
    if (line.getValue(name) == null) {
      line.put(name, value);
    }
  }

  private String formatText(ILoggingEvent event) {
    var line =
        new StringBuilder()
            .append(event.getInstant())
            .append(' ')
            .append("%-5s".formatted(event.getLevel()))
            .append(' ')
            .append("%-8s".formatted(featureOf(event.getLoggerName())))
            .append(' ')
            .append(sanitize(event.getFormattedMessage()));
    FIELDS.forEach(name -> append(line, name, fieldValue(event, name)));
    append(line, ACCESS, fieldValue(event, ACCESS));
    append(line, "trace", TraceContext.current());
    line.append('\n');
    if (event.getThrowableProxy() != null) {
      ThrowableProxyUtil.asString(event.getThrowableProxy())
          .lines()
          .forEach(trace -> line.append("    ").append(sanitize(trace)).append('\n'));
    }
    return line.toString();
  }

  private static String sanitize(String text) {
    return text.chars().anyMatch(c -> c < ' ' || c > '~')
        ? CONTROL_CHARACTERS.matcher(text).replaceAll(" ")
        : text;
  }

  private static void append(StringBuilder line, String name, @Nullable String value) {
    if (value != null) {
      line.append(' ').append(name).append('=').append(sanitize(value));
    }
  }

  private static @Nullable String fieldValue(ILoggingEvent event, String name) {
    var pairs = event.getKeyValuePairs();
    if (pairs != null) {
      for (var pair : pairs) {
        if (pair.key.equals(name) && pair.value != null) {
          return pair.value.toString();
        }
      }
    }
    return name.equals("code") ? thrownCode(event) : null;
  }

  private static @Nullable String thrownCode(ILoggingEvent event) {
    return event.getThrowableProxy() instanceof ThrowableProxy proxy
            && proxy.getThrowable() instanceof KintsugiException failure
        ? failure.code().name()
        : null;
  }

  /// Returns the feature of a Kintsugi logger, or its group if it belongs to no feature. For the
  /// logger of a library, returns the simple name.
  static String featureOf(String logger) {
    if (!logger.startsWith(BASE_PACKAGE)) {
      return logger.substring(logger.lastIndexOf('.') + 1);
    }
    var names = logger.substring(BASE_PACKAGE.length()).split("\\.", -1);
    return names.length == 1 ? "node" : names[names.length == 2 ? 0 : 1];
  }
}
