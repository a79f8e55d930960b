package io.kintsugi.common.config;

/// Thrown when a node cannot start. The message is shown to the operator without a stack trace.
public final class StartupException extends RuntimeException {
  public StartupException(String message) {
    super(message);
  }

  public StartupException(String message, Throwable cause) {
    super(message, cause);
  }
}
