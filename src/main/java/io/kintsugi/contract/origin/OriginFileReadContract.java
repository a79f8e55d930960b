package io.kintsugi.contract.origin;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bus API for listing, reading and hashing user files on origins with the role `files`.
///
/// File calls are addressed with `at(originId)`. Paths are relative to the origin's root and
/// separated by `/`. NOT_FOUND (`what=file`) is returned only if the root still has its registered
/// identity afterwards. Uncertain results are UNAVAILABLE or TIMEOUT. UNAVAILABLE with
/// `what=unread` concerns only the requested file.
public final class OriginFileReadContract {
  /// A detail of FILE_UNREADABLE that tells an I/O error from a lack of permission.
  public static final String IO_ERROR = "io_error";

  /// The size up to which a lookup may return a file's content.
  public static final int MAX_INLINE_BYTES = 64 << 10;

  /// Ends a skipped path that is a file or directory, but whose name cannot be a key.
  public static final String UNUSABLE_NAME = "(unusable name)";

  public static final Topic<OriginState> FILE_ORIGIN_CHANGED =
      new Topic<>("origin.event.file-origin-changed.v1", OriginState.class).local();

  /// Lists the file origins, which [OriginContract#LIST_ORIGINS] excludes.
  public static final RpcMethod<ListFileOrigins, Origins> LIST_FILE_ORIGINS =
      new RpcMethod<>("origin.call.list-file-origins.v1", ListFileOrigins.class, Origins.class);

  /// Lists one page of a directory. A missing directory counts as empty if the required directory
  /// exists. Unreadable subdirectories are skipped and reported.
  public static final RpcMethod<ListFiles, FilePage> LIST_FILES =
      new RpcMethod<>("origin.call.list-files.v1", ListFiles.class, FilePage.class);

  public static final RpcMethod<FindFile, FoundFile> FIND_FILE =
      new RpcMethod<>("origin.call.find-file.v1", FindFile.class, FoundFile.class);

  /// Responds once the file is open. The data follows on the ticket's stream, which fails if the
  /// fingerprint has changed by the end.
  public static final RpcMethod<ReadFile, FoundFile> READ_FILE =
      new RpcMethod<>("origin.call.read-file.v1", ReadFile.class, FoundFile.class);

  /// Computes the SHA-256 of a file on the node that hosts the origin.
  public static final RpcMethod<HashFile, FileHash> HASH_FILE =
      new RpcMethod<>("origin.call.hash-file.v1", HashFile.class, FileHash.class, 3_600_000);

  /// Returns the attributes that a copy of a file on another origin inherits.
  public static final RpcMethod<GetPathAttributes, PathAttributes> GET_PATH_ATTRIBUTES =
      new RpcMethod<>(
          "origin.call.get-path-attributes.v1", GetPathAttributes.class, PathAttributes.class);

  /// Lists the places below the root where a file system was mounted earlier and is not now.
  public static final RpcMethod<ListMissingMounts, MountPoints> LIST_MISSING_MOUNTS =
      new RpcMethod<>(
          "origin.call.list-missing-mounts.v1", ListMissingMounts.class, MountPoints.class);

  public record ListFileOrigins() {}

  public record ListMissingMounts() {}

  /// Paths relative to the root of an origin.
  public record MountPoints(List<String> paths) {
    public MountPoints {
      paths = List.copyOf(paths);
    }
  }

  /// Metadata that identifies a version of a file without reading it.
  ///
  /// @param tag an opaque value that changes with every write through the backend, or null if the
  ///   backend has none
  public record Fingerprint(long sizeBytes, Instant modified, @Nullable String tag) {}

  /// Requests one page of a directory listing.
  ///
  /// @param directory empty for the root
  /// @param after the relative path to start after, in UTF-8 byte order; empty for the first page
  /// @param recursive true for all files below the directory, false for its direct children
  ///   including directories
  /// @param requiredDirectory the directory itself or an ancestor that must exist; empty for the
  ///   root. Symbolic links are followed only to files below it.
  /// @param describeDirectories whether the first page starts with the directory itself, under the
  ///   empty path, and a recursive listing includes directories
  /// @param timeoutMillis how long the caller waits, after which a recursive listing is abandoned;
  ///   null for no limit
  /// @param exclude the tree's patterns; they and the system folders are left out below the
  ///   required directory
  public record ListFiles(
      String directory,
      String after,
      int max,
      boolean recursive,
      String requiredDirectory,
      boolean describeDirectories,
      @Nullable Long timeoutMillis,
      List<String> exclude) {}

  /// One page of a listing, in ascending order.
  ///
  /// @param next the cursor of the next page, or null at the end; an empty page can have a
  ///   successor
  /// @param unreadable paths that could not be examined, so that their contents are unknown
  /// @param skipped entries that are neither a directory, a file nor a link that is followed
  public record FilePage(
      List<ListedFile> files,
      @Nullable String next,
      List<UnreadablePath> unreadable,
      List<String> skipped) {
    public FilePage {
      files = List.copyOf(files);
      unreadable = List.copyOf(unreadable);
      skipped = List.copyOf(skipped);
    }

    public FilePage(List<ListedFile> files, @Nullable String next) {
      this(files, next, List.of(), List.of());
    }
  }

  /// A path that could not be examined.
  ///
  /// @param path ends in `/` for a directory; empty for the listed directory itself
  /// @param reason a human-readable explanation
  public record UnreadablePath(String path, String reason) {}

  /// A listing entry.
  ///
  /// @param path relative to the listed directory; ends in `/` for a directory
  /// @param fingerprint null for a directory, unless it is described on request
  public record ListedFile(String path, @Nullable Fingerprint fingerprint, boolean emptyDirectory) {
    public ListedFile(String path, @Nullable Fingerprint fingerprint) {
      this(path, fingerprint, false);
    }
  }

  /// Requests the fingerprint of a file.
  ///
  /// @param requiredDirectory an ancestor that must exist; empty for the root
  /// @param withContent whether a small file should be read too, which only a local origin does
  public record FindFile(String path, String requiredDirectory, boolean withContent) {
    public FindFile(String path, String requiredDirectory) {
      this(path, requiredDirectory, false);
    }

    public FindFile(String path) {
      this(path, "");
    }
  }

  /// Describes a file.
  ///
  /// @param linkTarget the path of the file if the requested one is a symbolic link, otherwise null
  /// @param content what the file held while it had the fingerprint, not verified; null if not read
  public record FoundFile(
      Fingerprint fingerprint, @Nullable String linkTarget, @Nullable InlineBytes content) {
    public FoundFile(Fingerprint fingerprint) {
      this(fingerprint, null, null);
    }
  }

  /// Reads a range. Fails with CONFLICT (`what=file-changed`) if the fingerprint differs.
  ///
  /// @param boundary the directory that a symbolic link must not lead out of; empty for the root
  /// @param checksums must cover the range; the stream fails with CORRUPT instead of sending any
  ///   part of a block that does not match. Null to read without verification.
  public record ReadFile(
      String path,
      String boundary,
      Fingerprint fingerprint,
      long offset,
      long lengthBytes,
      @Nullable BlockChecksums checksums,
      StreamTicket ticket) {}

  /// Hashes a file. Fails with CONFLICT (`what=file-changed`) if the fingerprint differs before or
  /// after reading, and with TIMEOUT after `timeoutMillis`.
  ///
  /// @param boundary see [ReadFile]
  public record HashFile(
      String path,
      String boundary,
      Fingerprint fingerprint,
      FileRateLimit rateLimit,
      long timeoutMillis) {}

  /// The hex-encoded SHA-256, the size and the block checksums of a file.
  public record FileHash(String sha256, long sizeBytes, BlockChecksums checksums) {}

  public record GetPathAttributes(String path) {}

  /// The attributes of a file and of its ancestors, also above the root, as far as they exist.
  ///
  /// @param levels by distance from the file: 0 is the file itself and 1 its directory
  /// @param original the levels of another key, if the file is a client's copy of that one
  public record PathAttributes(
      Map<Integer, UserFileAttributes> levels, Map<Integer, UserFileAttributes> original) {
    public static final PathAttributes NONE = new PathAttributes(Map.of());

    public PathAttributes {
      levels = Map.copyOf(levels);
      original = Map.copyOf(original);
    }

    public PathAttributes(Map<Integer, UserFileAttributes> levels) {
      this(levels, Map.of());
    }
  }

  private OriginFileReadContract() {}
}
