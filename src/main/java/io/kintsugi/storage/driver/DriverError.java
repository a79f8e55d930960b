package io.kintsugi.storage.driver;

import io.kintsugi.core.UntrustedText;

/// The backend-independent reason why a [StorageDriver] operation failed.
public sealed interface DriverError {
  /// The file or one of its parent directories does not exist.
  record NotFound(String name) implements DriverError {}

  record AlreadyExists(String name) implements DriverError {}

  /// The backend confuses the name with that of the existing entry `other`, such as by folding
  /// case, or cannot open that entry under it.
  record CaseConflict(String name, String other) implements DriverError {}

  /// The backend cannot store this name: it is too long or contains a reserved character.
  record InvalidName(String name, String message) implements DriverError {}

  /// Disk space, quota or inodes are exhausted.
  record NoSpace(String name) implements DriverError {}

  /// The entire backend rejects writes.
  record ReadOnly(String name) implements DriverError {}

  record AccessDenied(String name) implements DriverError {}

  /// This process has run out of file descriptors. The backend may be healthy.
  record TooManyOpenFiles(String name) implements DriverError {}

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

  /// Returns a human-readable message on one line.
  default String describe() {
    return UntrustedText.printable(format());
  }

  private String format() {
    return switch (this) {
      case NotFound(var name) -> "not found: " + name;
      case AlreadyExists(var name) -> "already exists: " + name;
      case CaseConflict(var name, var other) ->
          "name conflict: the origin cannot use "
              + name
              + " because of its entry "
              + other
              + ". Rename that entry on the origin";
      case InvalidName(var name, var message) -> "invalid name: " + detail(name, message);
      case NoSpace(var name) -> "no space left: " + name;
      case ReadOnly(var name) -> "read-only: " + name;
      case AccessDenied(var name) -> "permission denied: " + name;
      case TooManyOpenFiles(var name) -> "too many open files: " + name;
      case Timeout(var name) -> "timed out: " + name;
      case Disconnected(var name, var message) -> "not connected: " + detail(name, message);
      case Throttled(var name) -> "throttled: " + name;
      case Misconfigured(var name, var message) -> "misconfigured: " + detail(name, message);
      case Io(var name, var message) -> "I/O error: " + detail(name, message);
    };
  }

  private static String detail(String name, String message) {
    return (name.isEmpty() ? "" : name + ": ") + UntrustedText.sanitize(message);
  }
}
