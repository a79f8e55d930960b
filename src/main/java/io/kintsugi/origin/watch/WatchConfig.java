package io.kintsugi.origin.watch;

import io.kintsugi.contract.origin.OriginKind;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Pattern;

/// The parsed `watch` setting of an origin.
///
/// @param interval the polling interval for backends without change notifications
public record WatchConfig(boolean on, Duration interval) {
  static final Duration USUAL = Duration.ofSeconds(60);
  private static final Pattern TIME = Pattern.compile("([1-9][0-9]{0,5})(s|m|h)");

  /// Throws [IllegalArgumentException] for an invalid value.
  public static WatchConfig of(Map<String, String> settings) {
    var text = settings.getOrDefault(OriginKind.WATCH, "false");
    if (text.equals("true") || text.equals("false")) {
      return new WatchConfig(text.equals("true"), USUAL);
    }
    var time = TIME.matcher(text);
    if (!time.matches()) {
      throw new IllegalArgumentException(
          "watch must be true, false or a duration such as 60s, not '" + text + "'");
    }
    long count = Long.parseLong(time.group(1));
    return new WatchConfig(
        true,
        switch (time.group(2)) {
          case "s" -> Duration.ofSeconds(count);
          case "m" -> Duration.ofMinutes(count);
          default -> Duration.ofHours(count);
        });
  }
}
