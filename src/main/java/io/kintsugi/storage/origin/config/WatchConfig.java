package io.kintsugi.storage.origin.config;

import io.kintsugi.contract.origin.OriginKind;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Pattern;

/// The parsed `watch` setting of an origin.
///
/// @param interval the polling interval for backends without change notifications
public record WatchConfig(boolean enabled, Duration interval) {
  static final Duration DEFAULT_INTERVAL = Duration.ofSeconds(60);
  private static final Pattern DURATION_PATTERN = Pattern.compile("([1-9][0-9]{0,5})(s|m|h)");

  /// Throws [IllegalArgumentException] for an invalid value.
  public static WatchConfig parse(Map<String, String> settings) {
    var text = settings.getOrDefault(OriginKind.WATCH, "false");
    if (text.equals("true") || text.equals("false")) {
      return new WatchConfig(text.equals("true"), DEFAULT_INTERVAL);
    }
    var matcher = DURATION_PATTERN.matcher(text);
    if (!matcher.matches()) {
      throw new IllegalArgumentException(
          "watch must be true, false or a duration such as 60s, not '" + text + "'");
    }
    long count = Long.parseLong(matcher.group(1));
    return new WatchConfig(
        true,
        switch (matcher.group(2)) {
          case "s" -> Duration.ofSeconds(count);
          case "m" -> Duration.ofMinutes(count);
          default -> Duration.ofHours(count);
        });
  }
}
