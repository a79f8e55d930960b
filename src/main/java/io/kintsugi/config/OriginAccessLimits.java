package io.kintsugi.config;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The `[origin_access]` table, which limits what the API may make origins of.
///
/// @param allowedRoots where local and NFS origins may be added; null for anywhere
/// @param credentialDirs where the credential files of added origins may be
/// @param sourceFiles the files that the configuration and its secrets were read from
public record OriginAccessLimits(
    @Nullable List<Path> allowedRoots, List<Path> credentialDirs, List<Path> sourceFiles) {
  /// @param configFile null if there is none
  static OriginAccessLimits resolve(
      Map<String, String> env, TomlConfig file, @Nullable Path configFile) {
    var table =
        Objects.requireNonNullElse(file.originAccess(), new TomlConfig.OriginAccess(null, null));
    var sourceFiles = new ArrayList<Path>();
    if (configFile != null) {
      sourceFiles.add(configFile);
    }
    if (file.postgres() != null && file.postgres().uriFile() != null) {
      sourceFiles.add(Path.of(file.postgres().uriFile()));
    }
    env.entrySet().stream()
        .filter(entry -> entry.getKey().matches("KINTSUGI_.*_FILE") && !entry.getValue().isEmpty())
        .map(entry -> Path.of(entry.getValue()))
        .sorted()
        .forEach(sourceFiles::add);
    return new OriginAccessLimits(
        table.allowedRoots() == null ? null : parsePaths("allowed_roots", table.allowedRoots()),
        parsePaths(
            "credential_dirs", Objects.requireNonNullElse(table.credentialDirs(), List.of())),
        List.copyOf(sourceFiles));
  }

  private static List<Path> parsePaths(String key, List<String> texts) {
    for (var text : texts) {
      if (!text.startsWith("/") || text.indexOf('\0') >= 0) {
        throw new StartupException(
            "[origin_access] " + key + " must list absolute paths, not '" + text + "'");
      }
    }
    return texts.stream().map(Path::of).toList();
  }
}
