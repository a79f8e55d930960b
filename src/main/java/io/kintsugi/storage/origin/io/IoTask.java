package io.kintsugi.storage.origin.io;

import io.kintsugi.storage.driver.DriverException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// A blocking driver call with a result.
public interface IoTask<T> {
  T call() throws DriverException;

  /// Returns the result of a call, or `fallback` if its file or directory does not exist.
  static <T> T unlessMissing(IoTask<T> task, T fallback) throws DriverException {
    try {
      return task.call();
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return fallback;
      }
      throw e;
    }
  }

  /// Returns the result of a call, or null if its file or directory does not exist.
  static <T> @Nullable T nullIfMissing(IoTask<T> task) throws DriverException {
    return unlessMissing(() -> Optional.of(task.call()), Optional.<T>empty()).orElse(null);
  }
}
