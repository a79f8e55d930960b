package io.kintsugi.common.config;

import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The `[origin_access]` table, which limits what the API may make origins of.
///
/// @param allowedRoots where local and NFS origins may be added; null for anywhere
/// @param credentialDirs where the credential files of added origins may be
/// @param sourceFiles the files that the configuration and its secrets were read from
/// @param codePaths the launcher's directory, the class path and the JDK
public record OriginAccessLimits(
    @Nullable List<Path> allowedRoots,
    List<Path> credentialDirs,
    List<Path> sourceFiles,
    List<Path> codePaths) {
  /// @param configFile null if there is none
  static OriginAccessLimits resolve(
      Map<String, String> env, TomlConfig file, @Nullable Path configFile) {
    var table = file.originAccess();
    var sourceFiles = new ArrayList<Path>();
    if (configFile != null) {
      sourceFiles.add(configFile);
    }
    if (file.postgres().uriFile() != null) {
      sourceFiles.add(ConfiguredPaths.parse(file.postgres().uriFile()));
    }
    if (file.oidc().clientSecretFile() != null) {
      sourceFiles.add(ConfiguredPaths.parse(file.oidc().clientSecretFile()));
    }
    Stream.of(file.ldap().bindPasswordFile(), file.ldap().caFile())
        .filter(Objects::nonNull)
        .forEach(path -> sourceFiles.add(ConfiguredPaths.parse(path)));
    env.entrySet().stream()
        .filter(entry -> entry.getKey().matches("KINTSUGI_.*_FILE") && !entry.getValue().isEmpty())
        .map(entry -> ConfiguredPaths.parse(entry.getValue()))
        .sorted()
        .forEach(sourceFiles::add);
    return new OriginAccessLimits(
        table.allowedRoots() == null ? null : parsePaths("allowed_roots", table.allowedRoots()),
        parsePaths(
            "credential_dirs", Objects.requireNonNullElse(table.credentialDirs(), List.of())),
        List.copyOf(sourceFiles),
        findCode(env));
  }

  /// Omits the installation directory itself, because a checkout also holds data and origins.
  private static List<Path> findCode(Map<String, String> env) {
    var paths = new LinkedHashSet<Path>();
    paths.add(Path.of(System.getProperty("java.home")));
    var home = env.get("KINTSUGI_HOME");
    if (home != null) {
      paths.add(Path.of(home, "bin"));
    }
    for (var entry : System.getProperty("java.class.path", "").split(File.pathSeparator, -1)) {
      if (!entry.isEmpty()) {
        // The launcher loads every jar in `lib`, so the directory stands for all of them.
        var parent = Path.of(entry).getParent();
        paths.add(parent != null && parent.endsWith("lib") ? parent : Path.of(entry));
      }
    }
    return List.copyOf(paths);
  }

  private static List<Path> parsePaths(String key, List<String> texts) {
    var paths = texts.stream().map(ConfiguredPaths::parse).toList();
    for (var path : paths) {
      if (!path.isAbsolute()) {
        throw new StartupException(
            "[origin_access] " + key + " must list absolute paths, not '" + path + "'");
      }
    }
    return paths;
  }
}
