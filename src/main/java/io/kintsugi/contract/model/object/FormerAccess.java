package io.kintsugi.contract.model.object;

import io.kintsugi.core.JsonCodec;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/// The tags, ACL and owner that a version had before each rejoin that has overwritten them. It is
/// stored as JSON in [ImportAttributes#FORMER].
///
/// Any tag may be what allows or denies access, so no set of tags is narrower than another. A
/// request must therefore be allowed with the former ones too, until an administrator discards
/// them. A copy takes over the former tags, but has an ACL of its own.
public record FormerAccess(List<Map<String, String>> states) {
  private static final List<String> RULES =
      List.of(VersionAttributes.TAG_PREFIX, VersionAttributes.ACL);

  private static final List<String> KEPT =
      List.of(VersionAttributes.TAG_PREFIX, VersionAttributes.ACL, VersionAttributes.OWNER);

  /// Marks a state that came with a copy. The version's present ACL and owner complete it.
  private static final String TAGS_ONLY = "tags-only";

  public FormerAccess {
    states = List.copyOf(states);
  }

  /// Returns the states that a version remembers, oldest first.
  public static List<Map<String, String>> statesOf(Map<String, String> attributes) {
    return storedStates(attributes).stream().map(state -> complete(state, attributes)).toList();
  }

  private static Map<String, String> complete(
      Map<String, String> state, Map<String, String> attributes) {
    if (!state.containsKey(TAGS_ONLY)) {
      return state;
    }
    var completed = new TreeMap<>(VersionAttributes.select(attributes, KEPT));
    completed.keySet().removeIf(name -> name.startsWith(VersionAttributes.TAG_PREFIX));
    completed.putAll(VersionAttributes.ofTags(VersionAttributes.tags(state)));
    return completed;
  }

  /// Returns the former sets of tags that differ from the present one.
  public static List<Map<String, String>> tagsOf(Map<String, String> attributes) {
    return storedStates(attributes).stream()
        .<Map<String, String>>map(VersionAttributes::tags)
        .filter(tags -> !tags.equals(VersionAttributes.tags(attributes)))
        .distinct()
        .toList();
  }

  /// Returns the attribute, if any, that binds a copy by the former tags of its source.
  public static Map<String, String> forCopyOf(Map<String, String> source) {
    return toAttribute(
        tagsOf(source).stream()
            .map(tags -> {
              var state = new TreeMap<>(VersionAttributes.ofTags(tags));
              state.put(TAGS_ONLY, "");
              return state;
            }));
  }

  /// Returns the attribute, if any, with the states of both versions.
  public static Map<String, String> ofBoth(Map<String, String> one, Map<String, String> other) {
    return toAttribute(Stream.concat(storedStates(one).stream(), storedStates(other).stream()));
  }

  private static Map<String, String> toAttribute(Stream<Map<String, String>> states) {
    var access = new FormerAccess(states.distinct().toList());
    return access.states().isEmpty()
        ? Map.of()
        : Map.of(ImportAttributes.FORMER, JsonCodec.encodeToString(access));
  }

  private static List<Map<String, String>> storedStates(Map<String, String> attributes) {
    var json = attributes.get(ImportAttributes.FORMER);
    return json == null ? List.of() : JsonCodec.decode(json, FormerAccess.class).states();
  }

  /// Returns all attributes of a version as they were in each former state.
  public static List<Map<String, String>> attributesOf(Map<String, String> attributes) {
    if (!attributes.containsKey(ImportAttributes.FORMER)) {
      return List.of();
    }
    var all = new ArrayList<Map<String, String>>();
    for (var state : statesOf(attributes)) {
      var former = new HashMap<>(attributes);
      former.keySet().removeAll(VersionAttributes.select(attributes, KEPT).keySet());
      former.putAll(state);
      all.add(former);
    }
    return all;
  }

  /// Returns the values to write, with the present tags and ACL remembered if they differ.
  public static Map<String, String> remember(
      Map<String, String> present, Map<String, String> next) {
    var states = new ArrayList<>(statesOf(present));
    var state = new TreeMap<>(VersionAttributes.select(present, KEPT));
    if (states.contains(state)
        || VersionAttributes.select(present, RULES).equals(VersionAttributes.select(next, RULES))) {
      return next;
    }
    states.add(state);
    var values = new HashMap<>(next);
    values.put(ImportAttributes.FORMER, JsonCodec.encodeToString(new FormerAccess(states)));
    return values;
  }
}
