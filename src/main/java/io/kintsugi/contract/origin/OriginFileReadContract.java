package io.kintsugi.contract.origin;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Plain files on the origins that are registered for them (role `files`), as they lie there. Calls
/// about files are sent `at` an origin's id; paths are relative to its root, with `/` between
/// segments.
///
/// NOT_FOUND (`what=file`) is answered only if the origin was still the one that was registered
/// after the look; whatever nobody could know is UNAVAILABLE or TIMEOUT. UNAVAILABLE with
/// `what=unread` says that this one file cannot be read, and nothing of others.
public final class OriginFileReadContract {
  public static final String UNREAD = "unread";

  /// With UNAVAILABLE: the folder within which something was looked for is not there, so that
  /// nobody knows what lies in it.
  public static final String NO_DIRECTORY = "no-folder";

  public static final Topic<OriginState> FILE_ORIGIN_CHANGED =
      new Topic<>("origin.event.file-origin-changed.v1", OriginState.class);

  /// The origins for plain files; none of them is in the list of those for shards.
  public static final RpcMethod<ListFileOrigins, Origins> LIST_FILE_ORIGINS =
      new RpcMethod<>("origin.call.list-file-origins.v1", ListFileOrigins.class, Origins.class);

  /// A folder that is not there holds nothing, if the one is there that it is to lie in. One below
  /// it that cannot be read is passed over, and named.
  public static final RpcMethod<ListFiles, FilePage> LIST_FILES =
      new RpcMethod<>("origin.call.list-files.v1", ListFiles.class, FilePage.class);

  public static final RpcMethod<FindFile, FoundFile> FIND_FILE =
      new RpcMethod<>("origin.call.find-file.v1", FindFile.class, FoundFile.class);

  /// Answers once the file is open; the bytes follow on the ticket's stream, which ends well only
  /// if the file still bore the same stamp after the last of them.
  public static final RpcMethod<ReadFile, FoundFile> READ_FILE =
      new RpcMethod<>("origin.call.read-file.v1", ReadFile.class, FoundFile.class);

  /// Reads a whole file where it lies.
  public static final RpcMethod<HashFile, FileHash> HASH_FILE =
      new RpcMethod<>("origin.call.hash-file.v1", HashFile.class, FileHash.class, 3_600_000);

  public record ListFileOrigins() {}

  /// By what one state of a file is told from another without reading it.
  ///
  /// @param tag compared, never understood: as long as it is the same nobody has written to the
  ///   file by way of its place; null if the place tells nothing of the kind
  public record FileStamp(long sizeBytes, Instant modified, @Nullable String tag) {}

  /// Asks what lies in a folder.
  ///
  /// @param directory `""` is the root
  /// @param after a path relative to the folder, which the first one comes after in the order of
  ///   UTF-8 bytes; `""` for the beginning
  /// @param deep all files below it; else what is right in it, folders too
  /// @param within it or a folder above it, which must be there; `""` is the root
  public record ListFiles(String directory, String after, int max, boolean deep, String within) {
    public ListFiles(String directory, String after, int max, boolean deep) {
      this(directory, after, max, deep, "");
    }
  }

  /// Some of what lies there, ascending.
  ///
  /// @param next what to ask on after, even if nothing is here; null at the end
  /// @param unread what was met and could not be looked at: neither it nor anything below it is
  ///   known to be there, or not to be
  public record FilePage(List<ListedFile> files, @Nullable String next, List<UnreadPath> unread) {
    public FilePage {
      files = List.copyOf(files);
      unread = List.copyOf(unread);
    }

    /// One on the way to which everything could be looked at.
    public FilePage(List<ListedFile> files, @Nullable String next) {
      this(files, next, List.of());
    }
  }

  /// Something that could not be looked at.
  ///
  /// @param path of a folder it ends in `/`
  /// @param reason for a person
  public record UnreadPath(String path, String reason) {}

  /// One file or folder.
  ///
  /// @param path relative to the folder that was asked for; of a folder it ends in `/`
  /// @param stamp null: a folder
  public record ListedFile(String path, @Nullable FileStamp stamp) {}

  /// Asks for a file.
  ///
  /// @param within a folder above it, which must be there; `""` is the root
  public record FindFile(String path, String within) {
    public FindFile(String path) {
      this(path, "");
    }
  }

  public record FoundFile(FileStamp stamp) {}

  /// Fails with CONFLICT (`what=file-changed`) if the file does not bear this stamp.
  public record ReadFile(
      String path, FileStamp stamp, long offset, long lengthBytes, StreamTicket into) {}

  /// Fails with CONFLICT (`what=file-changed`) if the file does not bear this stamp, before or
  /// after, and with TIMEOUT when nobody waits any more.
  ///
  /// @param bytesPerSecond 0: no bound
  /// @param limitMillis for which it is waited
  public record HashFile(String path, FileStamp stamp, long bytesPerSecond, long limitMillis) {}

  /// What a file was found to be.
  ///
  /// @param sha256 hex, of all its bytes
  public record FileHash(String sha256, long sizeBytes) {}

  private OriginFileReadContract() {}
}
