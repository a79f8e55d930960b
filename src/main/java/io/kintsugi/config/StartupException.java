package io.kintsugi.config;

/// Why a node does not start, in a sentence for the one who started it.
public final class StartupException extends RuntimeException {
  public StartupException(String message) {
    super(message);
  }

  public StartupException(String message, Throwable cause) {
    super(message, cause);
  }
}
