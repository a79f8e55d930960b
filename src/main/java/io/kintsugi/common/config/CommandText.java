package io.kintsugi.common.config;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParseResult;

/// Writes out the `serve` or `recover` command that corresponds to the other, for pasting into a
/// shell.
public final class CommandText {
  /// Options that only `recover` has.
  private static final Set<String> RECOVERY_OPTIONS =
      Set.of("--key-file", "--dry-run", "--accept-gap", "--from-empty", "--discard-journal");

  private CommandText() {}

  /// Returns `kintsugi COMMAND` with the options that both commands share. A database URI may hold
  /// a password, so it is replaced by a placeholder.
  public static String of(String command, ParseResult parsed, List<String> disks) {
    var words = new ArrayList<String>();
    parsed.matchedOptions().stream()
        .distinct()
        .filter(option -> !RECOVERY_OPTIONS.contains(option.longestName()))
        .forEach(option -> words.addAll(toWords(option)));
    words.addAll(disks);
    return words.stream()
        .map(word -> " " + quote(word))
        .collect(Collectors.joining("", "kintsugi " + command, ""));
  }

  private static List<String> toWords(OptionSpec option) {
    var name = option.longestName();
    if (name.equals("--postgres")) {
      return List.of(name, "URI");
    }
    if (option.typeInfo().isBoolean()) {
      return Boolean.TRUE.equals(option.getValue()) ? List.of(name) : List.of();
    }
    return List.of(name, option.originalStringValues().getLast());
  }

  public static String quote(String word) {
    return word.matches("[\\w@%+=:,./-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
  }
}
