package io.kintsugi.common.config;

import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.WrappedClusterKey;
import io.kintsugi.core.format.WrappedClusterKey.Derivation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// The root password of `kintsugi server`, which wraps the copies of the cluster key, and earlier
/// ones, which only open them. Thread-safe; all methods block.
///
/// Deriving a key is slow on purpose. Derived keys are therefore kept, and all copies share a salt.
public final class RootPasswords {
  static final String VARIABLE = "MINIO_ROOT_PASSWORD";
  public static final String PREVIOUS_VARIABLE = "MINIO_ROOT_PASSWORD_OLD";

  private static final Map<List<String>, RootPasswords> BY_PASSWORDS = new ConcurrentHashMap<>();

  static final RootPasswords NONE = new RootPasswords(List.of(), Derivation.ITERATIONS);

  private record Input(int password, Derivation derivation) {}

  private final List<String> passwords;
  private final int iterations;
  private final Map<Input, ClusterKey> derived = new HashMap<>();
  private final Map<Derivation, ClusterKey> earlierWrappingKeys = new HashMap<>();
  private final Map<Integer, ClusterKey> knownKeys = new HashMap<>();
  private @Nullable Derivation current;

  /// @param passwords the present one first
  /// @param iterations the cost of guessing at new copies
  public RootPasswords(List<String> passwords, int iterations) {
    this.passwords = passwords.stream().filter(text -> !text.isEmpty()).distinct().toList();
    this.iterations = iterations;
  }

  /// Returns the process's instance for these passwords, so that each key is derived once. MinIO's
  /// image names a file that need not exist, so such a file is no error.
  public static RootPasswords fromEnvironment(Map<String, String> env) {
    var passwords = new ArrayList<String>();
    for (var variable : List.of(VARIABLE, PREVIOUS_VARIABLE)) {
      passwords.add(env.getOrDefault(variable, ""));
      var file = Path.of(env.getOrDefault(variable + "_FILE", ""));
      if (Files.isRegularFile(file)) {
        passwords.add(SecretFile.read(file).strip());
      }
    }
    // The token of the root user is USER:PASSWORD.
    passwords.add(env.getOrDefault("KINTSUGI_TOKEN", "").replaceFirst("^[^:]*:?", ""));
    return BY_PASSWORDS.computeIfAbsent(
        List.copyOf(passwords), _ -> new RootPasswords(passwords, Derivation.ITERATIONS));
  }

  /// Reads the content of a key file that the user has named, plain or wrapped. The message of the
  /// [IllegalArgumentException] continues a sentence that begins with the file's name.
  public static ClusterKey parseKey(String text, Map<String, String> env) {
    return WrappedClusterKey.parse(text).isPresent()
        ? fromEnvironment(env).parseKey(text)
        : NONE.parseKey(text);
  }

  ClusterKey parseKey(String text) {
    var wrapped = WrappedClusterKey.parse(text);
    if (wrapped.isPresent()) {
      var problem =
          passwords.isEmpty()
              ? "is encrypted with the root password"
              : "does not open with the given root password";
      return open(wrapped.get())
          .orElseThrow(() ->
              new IllegalArgumentException(
                  problem
                      + "; set MINIO_ROOT_PASSWORD or MINIO_ROOT_PASSWORD_FILE to the one with"
                      + " which its volume was last used"));
    }
    if (!text.matches("\\p{XDigit}{64}")) {
      throw new IllegalArgumentException("is not a cluster key, which has 64 hexadecimal digits");
    }
    return ClusterKey.parse(text);
  }

  /// Returns whether a password other than the present one was given.
  public boolean hasPrevious() {
    return passwords.size() > 1;
  }

  /// Opens from now on what an earlier password has wrapped with this derived key.
  public synchronized void addWrappingKey(Derivation derivation, ClusterKey wrappingKey) {
    earlierWrappingKeys.put(derivation, wrappingKey);
  }

  /// Takes this key for the copies that name its id, whichever password they need.
  public synchronized void addKnownKey(ClusterKey key) {
    knownKeys.put(key.keyId(), key);
  }

  /// Returns the key that the present password gives.
  public synchronized ClusterKey wrappingKey(Derivation derivation) {
    return derive(0, derivation);
  }

  /// Tries each password, and then the keys that were added.
  public synchronized Optional<ClusterKey> open(WrappedClusterKey wrapped) {
    for (int index = 0; index < passwords.size(); index++) {
      var key = open(wrapped, index);
      if (key.isPresent()) {
        return key;
      }
    }
    return Optional.ofNullable(earlierWrappingKeys.get(wrapped.derivation()))
        .flatMap(wrapped::unwrap)
        .or(() -> Optional.ofNullable(knownKeys.get(wrapped.keyId())));
  }

  /// Returns whether a copy is protected like a new one.
  public synchronized boolean isUpToDate(WrappedClusterKey wrapped) {
    return wrapped.derivation().iterations() >= iterations && open(wrapped, 0).isPresent();
  }

  public synchronized WrappedClusterKey wrap(ClusterKey key) {
    var derivation = prepareWrapping();
    return WrappedClusterKey.wrap(key, derivation, derive(0, derivation));
  }

  /// Does the slow part of [#wrap] in advance.
  public synchronized Derivation prepareWrapping() {
    if (current == null) {
      current = Derivation.generate(iterations, new SecureRandom());
    }
    var _ = derive(0, current);
    return current;
  }

  private Optional<ClusterKey> open(WrappedClusterKey wrapped, int password) {
    var derivation = wrapped.derivation();
    var key = wrapped.unwrap(derive(password, derivation));
    if (key.isPresent()
        && password == 0
        && current == null
        && derivation.iterations() >= iterations) {
      current = derivation;
    }
    return key;
  }

  private ClusterKey derive(int password, Derivation derivation) {
    return derived.computeIfAbsent(
        new Input(password, derivation), _ -> derivation.derive(passwords.get(password)));
  }
}
