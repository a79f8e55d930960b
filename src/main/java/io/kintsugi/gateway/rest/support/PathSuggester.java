package io.kintsugi.gateway.rest.support;

import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/// Suggests existing routes for a mistyped request path.
@Pure
public final class PathSuggester {
  private static final int MAX_SUGGESTIONS = 3;
  private static final int MAX_PATH_LENGTH = 64;

  private record Candidate(String path, int distance) {}

  private PathSuggester() {}

  /// Returns up to three paths, closest first.
  public static List<String> suggest(String requested, Collection<String> paths) {
    var text =
        requested.length() > MAX_PATH_LENGTH ? requested.substring(0, MAX_PATH_LENGTH) : requested;
    return paths.stream()
        .distinct()
        .map(path -> new Candidate(path, distance(text, path)))
        .sorted(Comparator.comparingInt(Candidate::distance).thenComparing(Candidate::path))
        .limit(MAX_SUGGESTIONS)
        .map(Candidate::path)
        .toList();
  }

  /// Computes the Levenshtein distance.
  static int distance(String a, String b) {
    int[] row = new int[b.length() + 1];
    for (int j = 0; j <= b.length(); j++) {
      row[j] = j;
    }
    for (int i = 1; i <= a.length(); i++) {
      int diagonal = row[0];
      row[0] = i;
      for (int j = 1; j <= b.length(); j++) {
        int above = row[j];
        int change = a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1;
        row[j] = Math.min(Math.min(row[j - 1], above) + 1, diagonal + change);
        diagonal = above;
      }
    }
    return row[b.length()];
  }
}
