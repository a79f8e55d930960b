package io.kintsugi.common.authorization;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What restricts a bucket that was deleted and restored. It is stored as text, for example `closed
/// payroll`.
///
/// @param closed whether only administrators can use it, because it may have lost a restriction or
///   the grants for its name were not meant for it
/// @param formerNames its other names, whose Deny statements in access policies still apply
@Pure
public record RestoredBucket(boolean closed, List<String> formerNames) {
  static final RestoredBucket NEVER = new RestoredBucket(false, List.of());

  private static final String OPEN = "open";

  public RestoredBucket {
    formerNames = List.copyOf(formerNames);
  }

  /// Takes null for a bucket that has never been restored.
  public static RestoredBucket decode(@Nullable String text) {
    if (text == null) {
      return NEVER;
    }
    var words = List.of(text.split(" ", -1));
    return new RestoredBucket(!words.getFirst().equals(OPEN), words.subList(1, words.size()));
  }

  public String encode() {
    return Stream.concat(Stream.of(closed ? "closed" : OPEN), formerNames.stream())
        .collect(Collectors.joining(" "));
  }

  boolean isClosedTo(Principal principal) {
    return closed && !AccessPolicy.isAdministratorOrRootKey(principal);
  }
}
