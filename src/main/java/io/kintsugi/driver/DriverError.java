package io.kintsugi.driver;

/// Why a driver could not do what it was asked, as far as the place tells.
public sealed interface DriverError {
  /// The name, or a folder above it, is not there.
  record NotFound(String name) implements DriverError {}

  record Exists(String name) implements DriverError {}

  /// What bears the other name is not this, but the place would take one for the other.
  record Alike(String name, String other) implements DriverError {}

  /// No file there can bear this name: it is too long, or has a sign that means something else.
  record Unsayable(String name, String message) implements DriverError {}

  /// No room: of the disk, of a quota, or of inodes.
  record Full(String name) implements DriverError {}

  /// The whole place takes no writes.
  record ReadOnly(String name) implements DriverError {}

  record Denied(String name) implements DriverError {}

  /// This process may open no more files; the place itself may be well.
  record TooManyFiles(String name) implements DriverError {}

  /// The place did not answer in time. What was asked for may have happened, or may happen yet.
  record Timeout(String name) implements DriverError {}

  /// Nobody answers: the connection broke or cannot be made, nothing is mounted, the driver was
  /// closed. What was asked for may have happened. Another attempt may find a way.
  record Disconnected(String name, String message) implements DriverError {}

  /// The place does not do so much at once; it is well otherwise. Not before a moment has passed.
  record Throttled(String name) implements DriverError {}

  /// The place refuses who asks, or is not the one that was meant: a wrong password, an unknown
  /// host key, no such share. Another attempt helps only after somebody has changed something.
  record Misconfigured(String name, String message) implements DriverError {}

  /// Anything else. Nothing follows from it about what lies there.
  record Io(String name, String message) implements DriverError {}

  /// The name that was worked on.
  String name();

  /// For a person.
  default String text() {
    return switch (this) {
      case NotFound(var name) -> "not found: " + name;
      case Exists(var name) -> "exists already: " + name;
      case Alike(var name, var other) ->
          "taken already: " + name + " is " + other + " there, where case makes no difference";
      case Unsayable(var name, var message) -> "not a name there: " + at(name) + message;
      case Full(var name) -> "no space left: " + name;
      case ReadOnly(var name) -> "read-only: " + name;
      case Denied(var name) -> "permission denied: " + name;
      case TooManyFiles(var name) -> "too many open files: " + name;
      case Timeout(var name) -> "no answer in time: " + name;
      case Disconnected(var name, var message) -> "not connected: " + at(name) + message;
      case Throttled(var name) -> "too much at once: " + name;
      case Misconfigured(var name, var message) -> "misconfigured: " + at(name) + message;
      case Io(var name, var message) -> "I/O error: " + at(name) + message;
    };
  }

  /// What is wrong with a place as a whole has no name.
  private static String at(String name) {
    return name.isEmpty() ? "" : name + ": ";
  }
}
