package io.kintsugi.tool.extract;

import org.jspecify.annotations.Nullable;

/// One object cannot be restored. The extraction continues with the next.
final class NotRestoredException extends Exception {
  private static final long serialVersionUID = 1;

  private final ExtractListener.Reason reason;

  NotRestoredException(ExtractListener.Reason reason, String message) {
    this(reason, message, null);
  }

  NotRestoredException(ExtractListener.Reason reason, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.reason = reason;
  }

  ExtractListener.Reason reason() {
    return reason;
  }
}
