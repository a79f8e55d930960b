package io.kintsugi.origin.config;

import io.kintsugi.common.MountTable;
import io.kintsugi.common.RealPaths;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.origin.config.OriginLocationGuard.Backend;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Prevents an API caller from having the node send its secrets to a server of the caller's choice.
///
/// Credentials are sent to the server, so they may come only from files and variables that the
/// operator has set aside for that. The other files that settings name stay on the node.
public final class CredentialReferenceCheck {
  private static final String VARIABLE_PREFIX = "KINTSUGI_ORIGIN_";
  private static final String PRIVATE_KEY = "key_file";
  private static final Set<String> LOCAL_FILES = Set.of(PRIVATE_KEY, "known_hosts", "ca_file");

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
      if (!isSameServer(previous, changed)
          && (supplied == null || !supplied.values().containsKey(name))) {
        throw invalid(changed, "credentials." + name, "must be given again for another server");
      }
    }
  }

  private static boolean isSameServer(OriginDefinition a, OriginDefinition b) {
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
  private static boolean usesNodeKey(Backend backend) {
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
    DiskLocation file;
    try {
      file = DiskLocation.resolve(Path.of(value), mounts);
    } catch (InvalidPathException e) {
      throw invalid(definition, name, "is not a valid path").withCause(e);
    }
    if (isCredentialFile(name)
        && config.credentialDirs().stream()
            .noneMatch(directory -> file.path().startsWith(RealPaths.resolve(directory)))) {
      throw invalid(
          definition,
          name,
          "must be in one of origin_access.credential_dirs; send the credential itself instead");
    }
    if (file.isPseudo() || (Files.exists(file.path()) && !Files.isRegularFile(file.path()))) {
      throw invalid(definition, name, "must be a regular file");
    }
    if (isSecret(name)
        && config.nodeFiles().stream()
            .anyMatch(own -> DiskLocation.resolve(own, mounts).contains(file))) {
      throw invalid(definition, name, "must not be one of the node's own files");
    }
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
