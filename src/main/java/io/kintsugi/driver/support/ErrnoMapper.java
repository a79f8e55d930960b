package io.kintsugi.driver.support;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Maps file system exceptions to [DriverError]. The JDK does not expose errno, so most errors must
/// be recognized by their `strerror` text.
public final class ErrnoMapper {
  public interface Work<T extends @Nullable Object> {
    T call() throws IOException, DriverException;
  }

  public interface Deed {
    void call() throws IOException, DriverException;
  }

  /// Reported when a mount's server or FUSE process is gone.
  private static final List<String> LOST =
      List.of(
          "Transport endpoint is not connected",
          "Software caused connection abort",
          "Stale file handle",
          "Host is down",
          "No route to host");

  private ErrnoMapper() {}

  public static <T extends @Nullable Object> T attempt(String name, Work<T> work)
      throws DriverException {
    try {
      return work.call();
    } catch (IOException e) {
      throw exception(name, e);
    }
  }

  public static void perform(String name, Deed deed) throws DriverException {
    try {
      deed.call();
    } catch (IOException e) {
      throw exception(name, e);
    }
  }

  public static DriverException exception(String name, IOException cause) {
    return new DriverException(fault(name, cause), cause);
  }

  private static DriverError fault(String name, IOException cause) {
    return switch (cause) {
      case NoSuchFileException _, NotDirectoryException _ -> new DriverError.NotFound(name);
      case FileAlreadyExistsException _ -> new DriverError.Exists(name);
      case AccessDeniedException _ -> new DriverError.Denied(name);
      case ClosedChannelException _ -> new DriverError.Disconnected(name, "closed");
      default -> byWords(name, words(cause));
    };
  }

  private static String words(IOException cause) {
    var words = cause instanceof FileSystemException e ? e.getReason() : cause.getMessage();
    return words == null ? cause.getClass().getSimpleName() : words;
  }

  public static DriverError byWords(String name, String words) {
    if (words.contains("No space left") || words.contains("quota exceeded")) {
      return new DriverError.Full(name);
    }
    if (words.contains("Read-only file system")) {
      return new DriverError.ReadOnly(name);
    }
    if (words.contains("Too many open files")) {
      return new DriverError.TooManyFiles(name);
    }
    if (words.contains("Operation not permitted")) {
      return new DriverError.Denied(name);
    }
    if (words.contains("File name too long")) {
      return new DriverError.Unsayable(name, words);
    }
    if (words.contains("Not a directory")) {
      return new DriverError.NotFound(name);
    }
    if (words.contains("Is a directory")) {
      return new DriverError.Exists(name);
    }
    if (words.contains("Connection timed out")) {
      return new DriverError.Timeout(name);
    }
    if (LOST.stream().anyMatch(words::contains)) {
      return new DriverError.Disconnected(name, words);
    }
    return new DriverError.Io(name, words);
  }
}
