package io.kintsugi.storage.driver.smb;

import com.hierynomus.mserref.NtStatus;
import com.hierynomus.mssmb2.SMBApiException;
import io.kintsugi.core.ConnectionErrors;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.util.Locale;
import java.util.concurrent.TimeoutException;

/// Maps NT status codes and SMB transport failures to [DriverError].
final class SmbErrorMapper {
  // SMBJ reports the statuses that it does not know as STATUS_OTHER, so these are matched by code.
  private static final int OBJECT_NAME_INVALID = 0xC0000033;
  private static final int QUOTA_EXCEEDED = 0xC0000044;
  private static final int NO_LOGON_SERVERS = 0xC000005E;
  private static final int NO_SUCH_USER = 0xC0000064;
  private static final int WRONG_PASSWORD = 0xC000006A;
  private static final int LOGON_FAILURE = 0xC000006D;
  private static final int ACCOUNT_RESTRICTION = 0xC000006E;
  private static final int INVALID_LOGON_HOURS = 0xC000006F;
  private static final int INVALID_WORKSTATION = 0xC0000070;
  private static final int PASSWORD_EXPIRED = 0xC0000071;
  private static final int ACCOUNT_DISABLED = 0xC0000072;
  private static final int MEDIA_WRITE_PROTECTED = 0xC00000A2;
  private static final int NETWORK_ACCESS_DENIED = 0xC00000CA;
  private static final int REQUEST_NOT_ACCEPTED = 0xC00000D0;
  private static final int NAME_TOO_LONG = 0xC0000106;
  private static final int CANNOT_DELETE = 0xC0000121;
  private static final int LOGON_TYPE_NOT_GRANTED = 0xC000015B;
  private static final int ACCOUNT_EXPIRED = 0xC0000193;
  private static final int PASSWORD_MUST_CHANGE = 0xC0000224;
  private static final int ACCOUNT_LOCKED_OUT = 0xC0000234;
  private static final int NTLM_BLOCKED = 0xC0000418;
  private static final int DISK_QUOTA_EXCEEDED = 0xC0000802;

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
      if (t instanceof TimeoutException) {
        return new DriverError.Timeout(name);
      }
    }
    return new DriverError.Disconnected(name, ConnectionErrors.describe(cause));
  }

  private static DriverError fromStatus(String name, SMBApiException cause) {
    return switch ((int) cause.getStatusCode()) {
      case LOGON_FAILURE, WRONG_PASSWORD, NO_SUCH_USER ->
          refused("the user name or password is wrong");
      case ACCOUNT_LOCKED_OUT -> refused("the account is locked out after too many failed logins");
      case PASSWORD_EXPIRED, PASSWORD_MUST_CHANGE -> refused("the password has expired");
      case ACCOUNT_DISABLED -> refused("the account is disabled");
      case ACCOUNT_EXPIRED -> refused("the account has expired");
      case ACCOUNT_RESTRICTION, INVALID_LOGON_HOURS, INVALID_WORKSTATION, LOGON_TYPE_NOT_GRANTED ->
          refused("the account may not log in at this time or from this machine");
      case NTLM_BLOCKED -> refused("the server does not permit NTLM logins");
      case NO_LOGON_SERVERS ->
          new DriverError.Disconnected(name, "the server cannot reach a domain controller");
      case REQUEST_NOT_ACCEPTED ->
          new DriverError.Disconnected(name, "the server accepts no further connections");
      case MEDIA_WRITE_PROTECTED -> new DriverError.ReadOnly(name);
      case QUOTA_EXCEEDED, DISK_QUOTA_EXCEEDED ->
          new DriverError.NoSpace(name, "the account is over its quota");
      case NETWORK_ACCESS_DENIED, CANNOT_DELETE -> new DriverError.AccessDenied(name);
      case OBJECT_NAME_INVALID, NAME_TOO_LONG ->
          new DriverError.InvalidName(name, "the server does not accept it");
      default -> fromKnownStatus(name, cause);
    };
  }

  private static DriverError refused(String reason) {
    return new DriverError.CredentialRefused("", reason);
  }

  private static DriverError fromKnownStatus(String name, SMBApiException cause) {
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
      case STATUS_ACCESS_DENIED, STATUS_PRIVILEGE_NOT_HELD -> new DriverError.AccessDenied(name);
      case STATUS_SHARING_VIOLATION, STATUS_FILE_LOCK_CONFLICT ->
          new DriverError.AccessDenied(name, "", true);
      case STATUS_TOO_MANY_OPENED_FILES -> new DriverError.TooManyOpenFiles(name);
      case STATUS_IO_TIMEOUT, STATUS_TIMEOUT -> new DriverError.Timeout(name);
      case STATUS_BAD_NETWORK_NAME ->
          new DriverError.Misconfigured(name, "the server has no such share; check its name");
      case STATUS_NETWORK_NAME_DELETED,
          STATUS_USER_SESSION_DELETED,
          STATUS_NETWORK_SESSION_EXPIRED,
          STATUS_CONNECTION_DISCONNECTED,
          STATUS_CONNECTION_RESET,
          STATUS_FILE_CLOSED,
          STATUS_VOLUME_DISMOUNTED ->
          new DriverError.Disconnected(name, describe(cause));
      default -> new DriverError.Io(name, describe(cause));
    };
  }

  /// The code lets an operator look up a status that has no name here.
  private static String describe(SMBApiException cause) {
    var words = cause.getStatus().name().replace("STATUS_", "").replace('_', ' ');
    return "the server returned status 0x%08X".formatted(cause.getStatusCode())
        + (cause.getStatus() == NtStatus.STATUS_OTHER
            ? ""
            : " (" + words.toLowerCase(Locale.ROOT) + ")");
  }
}
