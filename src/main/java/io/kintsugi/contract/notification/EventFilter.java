package io.kintsugi.contract.notification;

import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.core.UntrustedText;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Selects events by name and key. As in MinIO, `*` in the prefix or the suffix matches any text.
///
/// @param events names such as `s3:ObjectCreated:Put` or `s3:ObjectCreated:*`
public record EventFilter(List<String> events, String prefix, String suffix) {
  private static final int MAX_EVENTS = 64;
  private static final int MAX_PATTERN_LENGTH = 1024;

  /// Events of S3 and MinIO that never occur here. Clients subscribe to some of them by default.
  private static final Pattern OTHER_EVENTS =
      Pattern.compile(
          "s3:((ObjectAccessed|ObjectRestore|ObjectTransition|Replication|Scanner):(\\*|\\w{1,40})"
              + "|ObjectRemoved:(NoOP|DeleteAllVersions)|LifecycleDelMarkerExpiration:Delete"
              + "|ReducedRedundancyLostObject|LifecycleTransition|IntelligentTiering)");

  public EventFilter {
    events = List.copyOf(events);
  }

  /// Returns what is wrong with this filter, or null if it is valid.
  public @Nullable String findProblem() {
    if (events.isEmpty() || events.size() > MAX_EVENTS) {
      return "Name 1 to " + MAX_EVENTS + " events, such as s3:ObjectCreated:*";
    }
    for (var event : events) {
      if (!isKnown(event)) {
        return "The event '" + UntrustedText.truncate(event, 80) + "' is not supported";
      }
    }
    if (prefix.length() > MAX_PATTERN_LENGTH || suffix.length() > MAX_PATTERN_LENGTH) {
      return "A prefix or suffix must not be longer than " + MAX_PATTERN_LENGTH + " characters";
    }
    return (prefix + suffix).indexOf('\0') < 0 ? null : "A prefix or suffix must not contain NUL";
  }

  private static boolean isKnown(String event) {
    return OTHER_EVENTS.matcher(event).matches()
        || Stream.of(BucketEventType.values())
            .flatMap(type -> type.eventNames().stream())
            .anyMatch(name -> covers(event, name));
  }

  /// Returns the name under which the event is selected, or null if it is not.
  public @Nullable String match(BucketEvent event) {
    for (var name : event.type().eventNames()) {
      if (events.stream().anyMatch(wanted -> covers(wanted, name))) {
        return event.key().isEmpty() || matchesKey(event.key()) ? name : null;
      }
    }
    return null;
  }

  private static boolean covers(String wanted, String name) {
    return wanted.endsWith(":*")
        ? name.regionMatches(0, wanted, 0, wanted.length() - 1)
        : wanted.equals(name);
  }

  private boolean matchesKey(String key) {
    return (prefix.isEmpty() || matchesPattern(prefix + "*", key))
        && (suffix.isEmpty() || matchesPattern("*" + suffix, key));
  }

  /// The pattern has at least one `*`.
  private static boolean matchesPattern(String pattern, String key) {
    var parts = pattern.split("\\*", -1);
    if (!key.startsWith(parts[0])) {
      return false;
    }
    int position = parts[0].length();
    for (int i = 1; i < parts.length - 1; i++) {
      int found = key.indexOf(parts[i], position);
      if (found < 0) {
        return false;
      }
      position = found + parts[i].length();
    }
    var last = parts[parts.length - 1];
    return key.length() - last.length() >= position && key.endsWith(last);
  }
}
