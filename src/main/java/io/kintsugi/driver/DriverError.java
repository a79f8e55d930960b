package io.kintsugi.driver;

/// The backend-independent reason why a [StorageDriver] operation failed.
public sealed interface DriverError {
  /// The file or one of its parent directories does not exist.
  record NotFound(String name) implements DriverError {}

  record Exists(String name) implements DriverError {}

  /// The name collides with the existing name `other` on a case-insensitive backend.
  record Alike(String name, String other) implements DriverError {}

  /// The backend cannot store this name: it is too long or contains a reserved character.
  record Unsayable(String name, String message) implements DriverError {}

  /// Disk space, quota or inodes are exhausted.
  record Full(String name) implements DriverError {}

  /// The entire backend rejects writes.
  record ReadOnly(String name) implements DriverError {}

  record Denied(String name) implements DriverError {}

  /// This process has run out of file descriptors. The backend may be healthy.
  record TooManyFiles(String name) implements DriverError {}

  /// The backend did not respond in time. The operation may have taken effect, or may still do so.
  record Timeout(String name) implements DriverError {}

  /// The connection failed, the file system is not mounted or the driver is closed. The operation
  /// may have taken effect. A retry may succeed.
  record Disconnected(String name, String message) implements DriverError {}

  /// The backend is healthy but overloaded. Retry after a delay.
  record Throttled(String name) implements DriverError {}

  /// The settings are wrong, for example the password, host key or share. Retrying does not help
  /// until an operator fixes them.
  record Misconfigured(String name, String message) implements DriverError {}

  /// Any other failure. It implies nothing about the stored data.
  record Io(String name, String message) implements DriverError {}

  /// Returns the path of the failed operation; empty if the error concerns the whole backend.
  String name();

  /// Returns a human-readable message.
  default String text() {
    return switch (this) {
      case NotFound(var name) -> "not found: " + name;
      case Exists(var name) -> "already exists: " + name;
      case Alike(var name, var other) ->
          "name conflict: " + name + " collides with " + other + " on a case-insensitive backend";
      case Unsayable(var name, var message) -> "invalid name: " + at(name) + message;
      case Full(var name) -> "no space left: " + name;
      case ReadOnly(var name) -> "read-only: " + name;
      case Denied(var name) -> "permission denied: " + name;
      case TooManyFiles(var name) -> "too many open files: " + name;
      case Timeout(var name) -> "timed out: " + name;
      case Disconnected(var name, var message) -> "not connected: " + at(name) + message;
      case Throttled(var name) -> "throttled: " + name;
      case Misconfigured(var name, var message) -> "misconfigured: " + at(name) + message;
      case Io(var name, var message) -> "I/O error: " + at(name) + message;
    };
  }

  private static String at(String name) {
    return name.isEmpty() ? "" : name + ": ";
  }
}
