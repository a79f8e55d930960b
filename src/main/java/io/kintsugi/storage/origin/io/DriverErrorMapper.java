package io.kintsugi.storage.origin.io;

import io.kintsugi.contract.origin.OriginRefusal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Maps driver errors to the failure codes of the bus API.
@Pure
public final class DriverErrorMapper {
  private DriverErrorMapper() {}

  /// Returns the driver error, or null if the cause is not a [DriverException].
  public static @Nullable DriverError driverError(Throwable cause) {
    return cause instanceof DriverException e ? e.error() : null;
  }

  public static KintsugiException toFailure(String originId, Throwable cause) {
    var error = driverError(cause);
    if (error == null) {
      return KintsugiException.from(cause);
    }
    var code =
        switch (error) {
          case DriverError.NotFound _ -> FailureCode.NOT_FOUND;
          case DriverError.AlreadyExists _, DriverError.CaseConflict _ -> FailureCode.CONFLICT;
          case DriverError.NoSpace _ -> FailureCode.STORAGE_ERROR;
          case DriverError.Timeout _ -> FailureCode.TIMEOUT;
          case DriverError.InvalidName _,
              DriverError.ReadOnly _,
              DriverError.AccessDenied _,
              DriverError.TooManyOpenFiles _,
              DriverError.Disconnected _,
              DriverError.Throttled _,
              DriverError.CredentialRefused _,
              DriverError.Misconfigured _,
              DriverError.Io _ ->
              FailureCode.UNAVAILABLE;
        };
    var subject = code == FailureCode.NOT_FOUND ? FailureReason.SHARD : FailureReason.ORIGIN;
    return KintsugiException.of(code, "Origin " + originId + ": " + error.explain(), subject)
        .withDetails(refusalDetails(error))
        .withCause(cause);
  }

  private static Map<String, String> refusalDetails(DriverError error) {
    return switch (error) {
      case DriverError.InvalidName _ -> OriginRefusal.details(FailureCode.INVALID_REQUEST);
      case DriverError.ReadOnly _ -> OriginRefusal.details(FailureCode.FORBIDDEN);
      case DriverError.AccessDenied denied when !denied.inUse() ->
          OriginRefusal.details(FailureCode.FORBIDDEN);
      default -> Map.of();
    };
  }
}
