package io.kintsugi.cli;

/// A command failure whose message is printed to the user without a stack trace.
public final class CliException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final String code;

  public CliException(String code, String message) {
    super(message);
    this.code = code;
  }

  public CliException(String code, String message, Throwable cause) {
    super(message, cause);
    this.code = code;
  }

  /// Returns the node's error code, or a client-side code such as `USAGE` or `NO_NODE`.
  public String code() {
    return code;
  }
}
