package io.kintsugi.storage.origin.config;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.common.filesystem.RealPaths;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.driver.local.CheckedSecretFile;
import io.kintsugi.storage.origin.config.OriginLocationGuard.Backend;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Prevents an API caller from having the node send its secrets to a server of the caller's choice.
///
/// Credentials are sent to the server and a private key logs in to it, so they may come only from
/// files and variables that the operator has set aside for that. A file is checked when it is named
/// and whenever it is read. The other files that settings name stay on the node.
public final class CredentialReferenceCheck {
  private static final String VARIABLE_PREFIX = "KINTSUGI_ORIGIN_";
  private static final String PRIVATE_KEY = "key_file";
  private static final Set<String> LOCAL_FILES = Set.of(PRIVATE_KEY, "known_hosts", "ca_file");
  private static final String OUTSIDE = "must be in one of origin_access.credential_dirs";
  private static final String NOT_REGULAR = "must be a regular file";

  private final OriginAccessConfig config;
  private final List<MountTable.Entry> mounts;

  CredentialReferenceCheck(OriginAccessConfig config, List<MountTable.Entry> mounts) {
    this.config = config;
    this.mounts = mounts;
  }

  /// Fails with INVALID_REQUEST if a change would send a stored credential to another server.
  ///
  /// @param supplied the credentials in the request; an empty value removes one
  public static void requireSuppliedAgain(
      OriginDefinition previous,
      OriginCredentials stored,
      OriginDefinition changed,
      @Nullable OriginCredentials supplied) {
    for (var name : stored.values().keySet()) {
      // Host keys are not sent, and each names its server.
      if (!isSameServer(previous, changed)
          && !name.equals(OriginKind.HOST_KEYS)
          && (supplied == null || !supplied.values().containsKey(name))) {
        throw invalid(changed, "credentials." + name, "must be given again for another server");
      }
    }
  }

  /// Fails with INVALID_REQUEST if the origin needs a secret from the node's files or environment.
  /// Those are current, so they must not go to an address that may be outdated.
  public static void requireSelfContained(Backend backend) {
    var definition = backend.definition();
    if (definition.settings().keySet().stream()
            .anyMatch(name -> name.endsWith("_env") || isSecret(name))
        || (usesNodeKey(backend) && !RemoteAddresses.isAws(definition))) {
      throw invalid(
          definition,
          "credentials",
          "are not in the membership file. Add the origin to the configuration file.");
    }
  }

  public static boolean isSameServer(OriginDefinition a, OriginDefinition b) {
    return RemoteAddresses.server(a).equals(RemoteAddresses.server(b));
  }

  /// Checks the references that are new, or all if the server is. Blocks.
  void run(Backend backend, @Nullable Backend previous) {
    var definition = backend.definition();
    var known =
        previous != null && isSameServer(previous.definition(), definition) ? previous : null;
    var trusted = known == null ? Map.<String, String>of() : known.definition().settings();
    definition
        .settings()
        .forEach((name, value) -> {
          if (!value.equals(trusted.get(name))) {
            check(definition, name, value);
          }
        });
    if (usesNodeKey(backend)
        && !RemoteAddresses.isAws(definition)
        && (known == null || !usesNodeKey(known))) {
      throw invalid(
          definition, "credentials.access_key", "is missing; the AWS_* variables are only for AWS");
    }
  }

  /// Without credentials of its own, an S3 origin uses the node's `AWS_*` variables.
  static boolean usesNodeKey(Backend backend) {
    return backend.definition().kind() == OriginKind.S3
        && backend.credentials().values().isEmpty()
        && backend.definition().settings().keySet().stream()
            .noneMatch(name -> name.endsWith("_env") || isCredentialFile(name));
  }

  private static boolean isCredentialFile(String setting) {
    return setting.endsWith("_file") && !LOCAL_FILES.contains(setting);
  }

  private void check(OriginDefinition definition, String name, String value) {
    if (name.endsWith("_env") && !value.startsWith(VARIABLE_PREFIX)) {
      throw invalid(definition, name, "must name a variable that starts with " + VARIABLE_PREFIX);
    }
    if (!isCredentialFile(name) && !LOCAL_FILES.contains(name)) {
      return;
    }
    Path spelled;
    try {
      spelled = Path.of(value);
    } catch (InvalidPathException e) {
      throw invalid(definition, name, "is not a valid path").withCause(e);
    }
    var file = DiskLocation.resolve(spelled, mounts);
    if (isSecret(name)) {
      var problem = isInCredentialDir(spelled) ? findProblem(spelled, file) : OUTSIDE;
      if (problem != null) {
        throw invalid(definition, name, problem);
      }
    }
    if (file.isPseudo() || (Files.exists(file.path()) && !Files.isRegularFile(file.path()))) {
      throw invalid(definition, name, NOT_REGULAR);
    }
  }

  /// Reads a credential or key of an origin from the API, judging the file that it opens. Blocks.
  byte[] read(Path spelled) throws IOException {
    var file = DiskLocation.resolve(spelled, mounts);
    var problem = findProblem(spelled, file);
    if (problem != null) {
      throw new FileSystemException(spelled.toString(), null, "it " + problem);
    }
    return CheckedSecretFile.read(file.path(), file.key());
  }

  /// The API accepts only names in the credential directories. Any other name was stored before the
  /// directories were set, and may lead to any file but the node's own.
  private @Nullable String findProblem(Path spelled, DiskLocation file) {
    if (isInCredentialDir(spelled) && !isInCredentialDir(file.path())) {
      return OUTSIDE;
    }
    if (file.isPseudo()) {
      return NOT_REGULAR;
    }
    return Stream.concat(config.nodeFiles().stream(), config.dataParts().stream())
            .anyMatch(own -> DiskLocation.resolve(own, mounts).contains(file))
        ? "must not be one of the node's own files"
        : null;
  }

  private boolean isInCredentialDir(Path file) {
    return config.credentialDirs().stream()
        .anyMatch(directory ->
            file.startsWith(directory) || file.startsWith(RealPaths.resolve(directory)));
  }

  /// Returns whether the configuration file itself has the node use this file for this server.
  static boolean isConfigured(
      OriginDefinition definition, Path file, List<OriginDefinition> configured) {
    return configured.stream()
        .anyMatch(other ->
            other.id().equals(definition.id())
                && isSameServer(other, definition)
                && secretFiles(other).contains(file.toAbsolutePath()));
  }

  private static boolean isSecret(String setting) {
    return isCredentialFile(setting) || setting.equals(PRIVATE_KEY);
  }

  /// Returns the files that hold the origin's credentials or private key.
  static List<Path> secretFiles(OriginDefinition definition) {
    return definition.settings().entrySet().stream()
        .filter(setting -> isSecret(setting.getKey()) && setting.getValue().indexOf('\0') < 0)
        .map(setting -> Path.of(setting.getValue()).toAbsolutePath())
        .toList();
  }

  private static KintsugiException invalid(
      OriginDefinition definition, String field, String problem) {
    return KintsugiException.of(
        FailureCode.INVALID_REQUEST,
        "Invalid origin " + definition.id() + ": " + field + " " + problem,
        "field",
        field);
  }
}
