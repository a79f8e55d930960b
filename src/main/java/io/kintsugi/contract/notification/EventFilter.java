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
  /// The limit of [#countWildcards] for a listener, and for all rules of a bucket together.
  public static final int MAX_WILDCARDS = 32;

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
    if (Stream.of(BucketEventType.values()).allMatch(type -> findName(type) == null)) {
      return "The event '%s' never occurs here. Name one that does, such as s3:ObjectCreated:*"
          .formatted(events.getFirst());
    }
    if (prefix.length() > MAX_PATTERN_LENGTH || suffix.length() > MAX_PATTERN_LENGTH) {
      return "A prefix or suffix must not be longer than " + MAX_PATTERN_LENGTH + " characters";
    }
    if (countWildcards() > MAX_WILDCARDS) {
      return "A filter must not have more than " + MAX_WILDCARDS + " wildcards";
    }
    return (prefix + suffix).indexOf('\0') < 0 ? null : "A prefix or suffix must not contain NUL";
  }

  private static boolean isKnown(String event) {
    return OTHER_EVENTS.matcher(event).matches()
        || Stream.of(BucketEventType.values())
            .flatMap(type -> type.eventNames().stream())
            .anyMatch(name -> covers(event, name));
  }

  /// Counts the wildcards that make matching search the key. Those at the end of the prefix and at
  /// the start of the suffix have no effect.
  public int countWildcards() {
    return countWildcards(prefix + "*") + countWildcards("*" + suffix);
  }

  private static int countWildcards(String pattern) {
    int runs = 0;
    for (int i = 0; i < pattern.length(); i++) {
      runs += pattern.charAt(i) == '*' && (i == 0 || pattern.charAt(i - 1) != '*') ? 1 : 0;
    }
    return runs - 1;
  }

  /// Returns the name under which events of this type are selected, or null if they are not.
  public @Nullable String findName(BucketEventType type) {
    for (var name : type.eventNames()) {
      if (events.stream().anyMatch(wanted -> covers(wanted, name))) {
        return name;
      }
    }
    return null;
  }

  private static boolean covers(String wanted, String name) {
    return wanted.endsWith(":*")
        ? name.regionMatches(0, wanted, 0, wanted.length() - 1)
        : wanted.equals(name);
  }
}
