package io.kintsugi.storage.driver;

/// Thrown when a [StorageDriver] operation fails. [#error] classifies the failure.
public final class DriverException extends Exception {
  private final transient DriverError error;

  public DriverException(DriverError error) {
    super(error.describe());
    this.error = error;
  }

  public DriverException(DriverError error, Throwable cause) {
    super(error.describe(), cause);
    this.error = error;
  }

  public static DriverException io(String name, String message) {
    return new DriverException(new DriverError.Io(name, message));
  }

  public DriverError error() {
    return error;
  }

  /// Returns whether the file or directory does not exist.
  public boolean isNotFound() {
    return error instanceof DriverError.NotFound;
  }
}
