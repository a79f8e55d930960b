package io.kintsugi.driver;

/// Thrown when a [StorageDriver] operation fails. [#error] classifies the failure.
public final class DriverException extends Exception {
  private final transient DriverError fault;

  public DriverException(DriverError fault) {
    super(fault.text());
    this.fault = fault;
  }

  public DriverException(DriverError fault, Throwable cause) {
    super(fault.text(), cause);
    this.fault = fault;
  }

  public DriverError fault() {
    return fault;
  }
}
