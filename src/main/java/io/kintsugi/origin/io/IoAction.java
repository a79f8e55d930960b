package io.kintsugi.origin.io;

import io.kintsugi.driver.DriverException;

/// A blocking driver call without a result.
public interface IoAction {
  void call() throws DriverException;
}
