package io.kintsugi.storage.driver.smb;

import com.hierynomus.mserref.NtStatus;
import com.hierynomus.mssmb2.SMBApiException;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.io.IOException;
import java.util.concurrent.TimeoutException;

/// Maps NT status codes and SMB transport failures to [DriverError].
final class SmbErrorMapper {
  private static final long MEDIA_WRITE_PROTECTED = 0xC00000A2L;
  private static final long QUOTA_EXCEEDED = 0xC0000044L;

  private SmbErrorMapper() {}

  static DriverException toException(String name, Exception cause) {
    return new DriverException(classify(name, cause), cause);
  }

  static DriverError classify(String name, Exception cause) {
    for (Throwable t = cause; t != null; t = t.getCause()) {
      if (t instanceof DriverException e) {
        return e.error();
      }
      if (t instanceof SMBApiException e) {
        return fromStatus(name, e);
      }
      if (t instanceof ValidatingTransportFactory.InvalidResponseException e) {
        return new DriverError.Disconnected(name, describe(e));
      }
      if (t instanceof TimeoutException) {
        return new DriverError.Timeout(name);
      }
    }
    return new DriverError.Disconnected(name, describe(cause));
  }

  private static DriverError fromStatus(String name, SMBApiException cause) {
    if (cause.getStatusCode() == MEDIA_WRITE_PROTECTED) {
      return new DriverError.ReadOnly(name);
    }
    if (cause.getStatusCode() == QUOTA_EXCEEDED) {
      return new DriverError.NoSpace(name);
    }
    return switch (cause.getStatus()) {
      case STATUS_NO_SUCH_FILE,
          STATUS_OBJECT_NAME_NOT_FOUND,
          STATUS_OBJECT_PATH_NOT_FOUND,
          STATUS_NOT_FOUND,
          STATUS_DELETE_PENDING,
          STATUS_FILE_DELETED,
          STATUS_STOPPED_ON_SYMLINK,
          STATUS_NOT_A_DIRECTORY ->
          new DriverError.NotFound(name);
      case STATUS_OBJECT_NAME_COLLISION, STATUS_FILE_IS_A_DIRECTORY ->
          new DriverError.AlreadyExists(name);
      case STATUS_DISK_FULL -> new DriverError.NoSpace(name);
      case STATUS_ACCESS_DENIED, STATUS_SHARING_VIOLATION, STATUS_PRIVILEGE_NOT_HELD ->
          new DriverError.AccessDenied(name);
      case STATUS_TOO_MANY_OPENED_FILES -> new DriverError.TooManyOpenFiles(name);
      case STATUS_IO_TIMEOUT, STATUS_TIMEOUT -> new DriverError.Timeout(name);
      case STATUS_LOGON_FAILURE,
          STATUS_PASSWORD_EXPIRED,
          STATUS_ACCOUNT_DISABLED,
          STATUS_LOGON_TYPE_NOT_GRANTED,
          STATUS_BAD_NETWORK_NAME ->
          new DriverError.Misconfigured(name, describe(cause.getStatus()));
      case STATUS_NETWORK_NAME_DELETED,
          STATUS_USER_SESSION_DELETED,
          STATUS_NETWORK_SESSION_EXPIRED,
          STATUS_CONNECTION_DISCONNECTED,
          STATUS_CONNECTION_RESET,
          STATUS_FILE_CLOSED,
          STATUS_VOLUME_DISMOUNTED ->
          new DriverError.Disconnected(name, describe(cause.getStatus()));
      default -> new DriverError.Io(name, describe(cause.getStatus()));
    };
  }

  private static String describe(NtStatus status) {
    return switch (status) {
      case STATUS_LOGON_FAILURE -> "authentication failed; check the user name and password";
      case STATUS_BAD_NETWORK_NAME -> "the server has no such share";
      default -> status.name();
    };
  }

  private static String describe(Exception cause) {
    var message = cause.getMessage();
    return message != null && cause instanceof IOException
        ? message
        : cause.getClass().getSimpleName();
  }
}
