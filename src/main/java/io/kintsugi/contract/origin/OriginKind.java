package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.LabeledEnum;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/// The supported backend types and the settings that each accepts.
///
/// A credential is never a setting. Settings can only name the file (`<name>_file`) or environment
/// variable (`<name>_env`) that contains it.
public enum OriginKind implements LabeledEnum {
  LOCAL("path", "", ""),
  NFS("path", "mount_point acls", ""),
  SMB("host share user", "port path workgroup encrypt acls", "password"),
  SFTP("host user path", "port known_hosts key_file acls", "password passphrase"),
  S3(
      "bucket",
      "region endpoint prefix path_style ca_file checksums payloads",
      "access_key secret_key session_token");

  /// Enables detection of external changes: `true`, `false`, or a polling interval such as `60s`
  /// for backends without notifications.
  public static final String WATCH = "watch";

  /// Whether a shard origin is encrypted: `true` or `false`. It cannot be changed later.
  public static final String ENCRYPT_AT_REST = "encrypt_at_rest";

  /// The credential that takes the place of the file in `key_file`.
  public static final String PRIVATE_KEY = "private_key";

  /// The credential that takes the place of the file in `known_hosts`.
  public static final String HOST_KEYS = "host_keys";

  /// The detail of a failure that names an untrusted key. The detail [#HOST_KEYS] then has the
  /// credential that trusts it.
  public static final String HOST_KEY_FINGERPRINT = "host_key_fingerprint";

  /// The credential that takes the place of the file in `ca_file`.
  public static final String CA_CERTIFICATES = "ca_certificates";

  private final String required;
  private final String optional;
  private final String credentials;

  /// Each argument is a space-separated list of names.
  OriginKind(String required, String optional, String credentials) {
    this.required = required;
    this.optional = optional;
    this.credentials = credentials;
  }

  @Override
  public String toString() {
    return label();
  }

  /// Returns whether every node can reach such an origin. A local disk fails with its node.
  public boolean isShared() {
    return this != LOCAL;
  }

  /// Returns whether such an origin is assumed to be slow or metered. Shares are usually on the
  /// local network.
  public boolean isRemoteByDefault() {
    return this == S3 || this == SFTP;
  }

  public List<String> requiredSettings() {
    return splitNames(required);
  }

  public List<String> optionalSettings() {
    return splitNames(optional);
  }

  private static List<String> splitNames(String joined) {
    return joined.isEmpty() ? List.of() : List.of(joined.split(" ", -1));
  }

  public List<String> credentialNames() {
    return splitNames(credentials);
  }

  /// Returns the credentials, and those that take the place of other files that settings name.
  public List<String> storableCredentialNames() {
    var names = new ArrayList<>(credentialNames());
    switch (this) {
      case SFTP -> names.addAll(List.of(PRIVATE_KEY, HOST_KEYS));
      case S3 -> names.add(CA_CERTIFICATES);
      default -> {}
    }
    return List.copyOf(names);
  }

  /// Returns all settings that this kind accepts.
  public Set<String> settings() {
    var all = new LinkedHashSet<>(requiredSettings());
    all.addAll(optionalSettings());
    all.add(WATCH);
    all.add(ENCRYPT_AT_REST);
    for (var credential : credentialNames()) {
      all.add(credential + "_file");
      all.add(credential + "_env");
    }
    return all;
  }

  /// Returns the settings of all kinds.
  public static Set<String> allSettings() {
    var all = new TreeSet<String>();
    for (var kind : values()) {
      all.addAll(kind.settings());
    }
    return all;
  }

  /// Returns the first problem with the settings, or empty if they are valid.
  public Optional<String> validate(Map<String, String> configured) {
    for (var name : requiredSettings()) {
      if (configured.getOrDefault(name, "").isBlank()) {
        return Optional.of(name + " is missing");
      }
    }
    for (var name : new TreeSet<>(configured.keySet())) {
      if (credentialNames().contains(name)) {
        return Optional.of(
            name
                + " is a credential: put it in a file ("
                + name
                + "_file) or an environment variable ("
                + name
                + "_env)");
      }
      if (!settings().contains(name)) {
        return Optional.of(
            "unknown setting '%s' for kind %s; valid settings: %s"
                .formatted(name, label(), String.join(", ", settings())));
      }
    }
    return Optional.empty();
  }
}
