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

  public DriverError error() {
    return error;
  }
}
