package io.kintsugi.contract.retention;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.Comparator;
import java.util.List;

/// What a move renames: the `source` at the start of each selected key becomes `target`.
///
/// @param source the key of an object, or a folder, which is empty or ends with a slash
/// @param names the objects and subfolders of that folder that are selected; none for all of it
public record MoveScope(String source, String target, List<String> names, boolean overwrite) {
  private static final int MAX_KEY_BYTES = 1_024;

  /// Every page journals the move's row, and with it the names.
  private static final int MAX_NAMES_CHARS = 256 * 1_024;

  public MoveScope {
    names = List.copyOf(names);
  }

  /// Reads a user's request. The target of a folder needs no slash at its end, and an object whose
  /// target is a folder keeps its name. Throws VALIDATION_ERROR.
  public static MoveScope parse(
      String source, String target, List<String> names, boolean overwrite) {
    var completed =
        namesFolder(source)
            ? target + (namesFolder(target) ? "" : "/")
            : target + (namesFolder(target) ? source.substring(source.lastIndexOf('/') + 1) : "");
    var objectsFirst =
        names.stream().distinct().sorted(Comparator.comparing(MoveScope::namesFolder));
    var scope = new MoveScope(source, completed, objectsFirst.toList(), overwrite);
    scope.validate();
    return scope;
  }

  private void validate() {
    require(!source.isEmpty() || !names.isEmpty(), "source", "must name an object or a folder");
    require(names.isEmpty() || namesFolder(source), "names", "need a folder as the source");
    require(
        names.stream().allMatch(name -> !name.isEmpty() && name.equals(firstNameOf(name))),
        "names",
        "must be those of objects or folders directly in the source");
    require(
        names.stream().mapToInt(String::length).sum() <= MAX_NAMES_CHARS,
        "names",
        "are too long in all; move them in parts");
    require(fits(source), "source", "must have at most 1,024 bytes");
    require(fits(target), "target", "must have at most 1,024 bytes");
    require(!target.equals(source), "target", "must differ from the source");
    require(
        entries().stream().noneMatch(entry -> namesFolder(entry) && target.startsWith(entry)),
        "target",
        "must not be inside a folder that is moved");
  }

  private static void require(boolean condition, String field, String problem) {
    if (!condition) {
      throw KintsugiException.of(
          FailureCode.VALIDATION_ERROR, field + " " + problem, field, problem);
    }
  }

  public static boolean namesFolder(String path) {
    return path.isEmpty() || path.endsWith("/");
  }

  /// Returns whether a key is short enough.
  public static boolean fits(String key) {
    return key.getBytes(UTF_8).length <= MAX_KEY_BYTES;
  }

  private static String firstNameOf(String path) {
    int slash = path.indexOf('/');
    return slash < 0 ? path : path.substring(0, slash + 1);
  }

  /// Returns the keys of the selected objects, followed by the selected folders.
  public List<String> entries() {
    return names.isEmpty() ? List.of(source) : names.stream().map(name -> source + name).toList();
  }

  /// Returns whether the key is among those that are moved.
  public boolean covers(String key) {
    if (!namesFolder(source)) {
      return key.equals(source);
    }
    return key.startsWith(source)
        && (names.isEmpty() || names.contains(firstNameOf(key.substring(source.length()))));
  }

  public String targetOf(String key) {
    return target + key.substring(source.length());
  }
}
