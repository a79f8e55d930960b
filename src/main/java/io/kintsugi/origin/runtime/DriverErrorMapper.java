package io.kintsugi.origin.runtime;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import org.jspecify.annotations.Nullable;

/// Maps driver errors to the failure codes of the bus API.
@Pure
public final class DriverErrorMapper {
  private DriverErrorMapper() {}

  /// Returns the driver error, or null if the cause is not a [DriverException].
  public static @Nullable DriverError fault(Throwable cause) {
    return cause instanceof DriverException e ? e.fault() : null;
  }

  public static KintsugiException of(String originId, Throwable cause) {
    var fault = fault(cause);
    if (fault == null) {
      return KintsugiException.from(cause);
    }
    var code =
        switch (fault) {
          case DriverError.NotFound _ -> FailureCode.NOT_FOUND;
          case DriverError.Exists _, DriverError.Alike _ -> FailureCode.CONFLICT;
          case DriverError.Full _ -> FailureCode.STORAGE_ERROR;
          case DriverError.Timeout _ -> FailureCode.TIMEOUT;
          case DriverError.Unsayable _,
              DriverError.ReadOnly _,
              DriverError.Denied _,
              DriverError.TooManyFiles _,
              DriverError.Disconnected _,
              DriverError.Throttled _,
              DriverError.Misconfigured _,
              DriverError.Io _ ->
              FailureCode.UNAVAILABLE;
        };
    var what = code == FailureCode.NOT_FOUND ? "shard" : "origin";
    return KintsugiException.of(code, "Origin " + originId + ": " + fault.text(), "what", what);
  }
}
