package io.kintsugi.storage.driver.sftp;

import io.kintsugi.core.ConnectionErrors;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.TimeoutException;
import org.apache.sshd.common.SshConstants;
import org.apache.sshd.common.SshException;
import org.apache.sshd.sftp.common.SftpConstants;
import org.apache.sshd.sftp.common.SftpException;
import org.jspecify.annotations.Nullable;

/// Maps SFTP status codes and SSH transport failures to [DriverError].
final class SftpErrorMapper {
  private SftpErrorMapper() {}

  static DriverException toException(String name, IOException cause) {
    return new DriverException(classify(name, cause), cause);
  }

  /// Wraps the unchecked exception with which Apache SSHD rejects a response.
  static IOException malformed(RuntimeException cause) {
    return new IOException("malformed SFTP response", cause);
  }

  static DriverError classify(String name, IOException cause) {
    if (cause instanceof SftpException e) {
      return fromStatus(name, e.getStatus(), String.valueOf(e.getMessage()));
    }
    return isTimeout(cause)
        ? new DriverError.Timeout(name)
        : new DriverError.Disconnected(name, ConnectionErrors.describe(cause));
  }

  static DriverError fromStatus(String name, int status, String message) {
    return switch (status) {
      case SftpConstants.SSH_FX_NO_SUCH_FILE,
          SftpConstants.SSH_FX_NO_SUCH_PATH,
          SftpConstants.SSH_FX_NOT_A_DIRECTORY ->
          new DriverError.NotFound(name);
      case SftpConstants.SSH_FX_PERMISSION_DENIED -> new DriverError.AccessDenied(name);
      case SftpConstants.SSH_FX_FILE_ALREADY_EXISTS, SftpConstants.SSH_FX_FILE_IS_A_DIRECTORY ->
          new DriverError.AlreadyExists(name);
      case SftpConstants.SSH_FX_WRITE_PROTECT -> new DriverError.ReadOnly(name);
      case SftpConstants.SSH_FX_NO_SPACE_ON_FILESYSTEM, SftpConstants.SSH_FX_QUOTA_EXCEEDED ->
          new DriverError.NoSpace(name);
      case SftpConstants.SSH_FX_NO_CONNECTION, SftpConstants.SSH_FX_CONNECTION_LOST ->
          new DriverError.Disconnected(name, message);
      default -> new DriverError.Io(name, message);
    };
  }

  /// Searches the cause chain, because Apache SSHD wraps exceptions repeatedly.
  private static boolean isTimeout(Throwable cause) {
    for (Throwable t = cause; t != null; t = t.getCause()) {
      if (t instanceof TimeoutException || t instanceof InterruptedIOException) {
        return true;
      }
    }
    return false;
  }

  /// Explains a connection failure that needs operator action; null for other failures.
  static @Nullable String describeMisconfiguration(IOException cause) {
    if (!(cause instanceof SshException e)) {
      return null;
    }
    return switch (e.getDisconnectCode()) {
      case SshConstants.SSH2_DISCONNECT_KEY_EXCHANGE_FAILED ->
          "the key exchange failed; check that the server offers current SSH algorithms";
      default -> null;
    };
  }

  /// Returns whether the server has rejected every key or password. Some servers disconnect
  /// instead, which unlike a lost connection has a code.
  static boolean isLoginRefused(IOException cause, boolean passwordSent) {
    int code = cause instanceof SshException e ? e.getDisconnectCode() : 0;
    return code == SshConstants.SSH2_DISCONNECT_NO_MORE_AUTH_METHODS_AVAILABLE
        || (passwordSent && code != 0 && code != SshConstants.SSH2_DISCONNECT_TOO_MANY_CONNECTIONS)
        || String.valueOf(cause.getMessage()).contains("Too many authentication failures");
  }

  static boolean hasStatus(@Nullable Throwable cause, int status) {
    return cause instanceof SftpException e && e.getStatus() == status;
  }
}
