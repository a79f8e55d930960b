package io.kintsugi.storage.origin.io;

import io.kintsugi.storage.driver.DriverException;

/// A blocking driver call without a result.
public interface IoAction {
  void call() throws DriverException;
}
