package io.kintsugi.tool.extract;

import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A failure that ends the whole extraction. The message is written for the operator.
public final class ExtractException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /// The stable code of a failure.
  public enum Code {
    NO_ORIGIN,
    WRONG_KEY,
    KEY_MISSING,
    MIXED_STORES,
    OLDER_FORMAT,
    NEWER_FORMAT,
    NO_SUCH_BUCKET,
    BAD_TARGET,
    WRITE_FAILED
  }

  private final Code code;

  ExtractException(Code code, String message) {
    this(code, message, null);
  }

  ExtractException(Code code, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.code = code;
  }

  public Code code() {
    return code;
  }

  /// Returns the reason for a failure. Some exceptions have only a path as their message.
  static String describe(Exception cause) {
    return switch (cause) {
      case NoSuchFileException _ -> "no such file or directory";
      case AccessDeniedException _ -> "permission denied";
      case FileSystemException failure when failure.getReason() != null -> failure.getReason();
      default -> Objects.requireNonNullElse(cause.getMessage(), cause.toString());
    };
  }
}
