package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Maps file system exceptions to [DriverError]. The JDK does not expose errno, so most errors must
/// be recognized by their `strerror` text.
public final class ErrnoMapper {
  public interface IoSupplier<T extends @Nullable Object> {
    T call() throws IOException, DriverException;
  }

  public interface IoAction {
    void call() throws IOException, DriverException;
  }

  /// Reported when a mount's server or FUSE process is gone.
  private static final List<String> LOST_MOUNT_MESSAGES =
      List.of(
          "Transport endpoint is not connected",
          "Software caused connection abort",
          "Stale file handle",
          "Host is down",
          "No route to host");

  private ErrnoMapper() {}

  public static <T extends @Nullable Object> T callIo(String name, IoSupplier<T> operation)
      throws DriverException {
    try {
      return operation.call();
    } catch (IOException e) {
      throw toException(name, e);
    }
  }

  public static void runIo(String name, IoAction action) throws DriverException {
    try {
      action.call();
    } catch (IOException e) {
      throw toException(name, e);
    }
  }

  public static DriverException toException(String name, IOException cause) {
    return new DriverException(classify(name, cause), cause);
  }

  /// Returns whether an operation on a path, as opposed to a read, write or fsync, met an NFS file
  /// handle that is no longer valid.
  public static boolean isStaleLookup(IOException cause) {
    return cause instanceof FileSystemException && describe(cause).contains("Stale file handle");
  }

  private static DriverError classify(String name, IOException cause) {
    return switch (cause) {
      case NoSuchFileException _, NotDirectoryException _ -> new DriverError.NotFound(name);
      case FileAlreadyExistsException _ -> new DriverError.AlreadyExists(name);
      case AccessDeniedException _ -> new DriverError.AccessDenied(name);
      case ClosedChannelException _ -> new DriverError.Disconnected(name, "closed");
      default -> fromMessage(name, describe(cause));
    };
  }

  private static String describe(IOException cause) {
    var message = cause instanceof FileSystemException e ? e.getReason() : cause.getMessage();
    if (message != null) {
      return message;
    }
    return cause instanceof DirectoryNotEmptyException ? "Directory not empty" : "Unknown error";
  }

  public static DriverError fromMessage(String name, String message) {
    if (message.contains("No space left") || message.contains("quota exceeded")) {
      return new DriverError.NoSpace(name);
    }
    if (message.contains("Read-only file system")) {
      return new DriverError.ReadOnly(name);
    }
    if (message.contains("Too many open files")) {
      return new DriverError.TooManyOpenFiles(name);
    }
    if (message.contains("Operation not permitted")) {
      return new DriverError.AccessDenied(name);
    }
    if (message.contains("File name too long")) {
      return new DriverError.InvalidName(name, message);
    }
    if (message.contains("Not a directory")) {
      return new DriverError.NotFound(name);
    }
    if (message.contains("Is a directory")) {
      return new DriverError.AlreadyExists(name);
    }
    if (message.contains("Connection timed out")) {
      return new DriverError.Timeout(name);
    }
    if (LOST_MOUNT_MESSAGES.stream().anyMatch(message::contains)) {
      return new DriverError.Disconnected(name, message);
    }
    return new DriverError.Io(name, message);
  }
}
