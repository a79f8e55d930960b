package io.kintsugi.contract.model.object;

import io.kintsugi.core.JsonCodec;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// The tags, ACL and owner that a version had before each rejoin that has overwritten them. It is
/// stored as JSON in [ImportAttributes#FORMER].
///
/// Any tag may be what allows or denies access, so no set of tags is narrower than another. A
/// request must therefore be allowed with the former ones too, until an administrator discards
/// them.
public record FormerAccess(List<Map<String, String>> states) {
  private static final List<String> RULES =
      List.of(VersionAttributes.TAG_PREFIX, VersionAttributes.ACL);

  private static final List<String> KEPT =
      List.of(VersionAttributes.TAG_PREFIX, VersionAttributes.ACL, VersionAttributes.OWNER);

  public FormerAccess {
    states = List.copyOf(states);
  }

  /// Returns the states that a version remembers, oldest first.
  public static List<Map<String, String>> statesOf(Map<String, String> attributes) {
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
