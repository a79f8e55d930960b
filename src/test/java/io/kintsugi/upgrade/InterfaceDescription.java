package io.kintsugi.upgrade;

import io.kintsugi.upgrade.PreviousRelease.Incompatibility;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Describes an interface that users depend on, as subjects with traits:
///
/// ```text
/// GET /api/v1/buckets/{name}/objects query limit = !maximum:1000 default:1000 integer
/// ```
///
/// A subject and a plain trait are promises, which a later build may add but not remove. A trait
/// with `!` is something that the user has to put up with, such as a required field, a limit or a
/// null in a response. A later build may remove or relax it, but not add it to an existing subject.
final class InterfaceDescription {
  private static final Pattern LIMIT = Pattern.compile("(!(min|max)[\\w-]*):(-?[0-9.E]+)");

  private final Map<String, Set<String>> subjects = new TreeMap<>();

  /// Adds the subject if it is new, and these traits to it.
  void add(String subject, String... traits) {
    var all = subjects.computeIfAbsent(subject, _ -> new TreeSet<>());
    Stream.of(traits).map(trait -> trait.replace(' ', '+')).forEach(all::add);
  }

  Map<String, String> entries() {
    var entries = new TreeMap<String, String>();
    subjects.forEach((subject, traits) -> entries.put(subject, String.join(" ", traits)));
    return entries;
  }

  static List<Incompatibility> compare(Map<String, String> previous, Map<String, String> current) {
    var found = new ArrayList<Incompatibility>();
    previous.forEach((subject, recorded) -> {
      var traits = current.get(subject);
      if (traits == null) {
        found.add(
            new Incompatibility(
                subject + " was removed",
                "Restore it. To rename it, keep the old name beside the new one."));
        return;
      }
      var before = split(recorded);
      var after = split(traits);
      for (var trait : before) {
        if (!trait.startsWith("!") && !after.contains(trait)) {
          found.add(
              new Incompatibility(
                  subject + " lost " + trait,
                  "Restore it, and offer the new behavior under a new name."));
        }
      }
      for (var trait : after) {
        if (trait.startsWith("!") && before.stream().noneMatch(old -> implies(old, trait))) {
          found.add(
              new Incompatibility(
                  subject + " gained " + trait,
                  "Existing users do not expect this. Undo it, or make it optional."));
        }
      }
    });
    return found;
  }

  private static List<String> split(String traits) {
    return traits.isEmpty() ? List.of() : List.of(traits.split(" ", -1));
  }

  /// Returns whether the restrictions are the same, or the new one is a wider limit.
  private static boolean implies(String oldTrait, String newTrait) {
    var before = LIMIT.matcher(oldTrait);
    var after = LIMIT.matcher(newTrait);
    if (!before.matches() || !after.matches() || !before.group(1).equals(after.group(1))) {
      return oldTrait.equals(newTrait);
    }
    int order = new BigDecimal(after.group(3)).compareTo(new BigDecimal(before.group(3)));
    return before.group(2).equals("max") ? order >= 0 : order <= 0;
  }
}
