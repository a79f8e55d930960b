package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Bus API for writing and removing user files on file origins. Addressing and paths are as in
/// [OriginFileReadContract].
///
/// A write has four steps: begin a staged file, stream its data, seal it (durable but invisible),
/// and publish it atomically or discard it. A staged file is discarded after ten idle minutes.
///
/// A request with an `epoch` changes nothing and fails with CONFLICT (`what=lease`) unless the
/// catalog confirms that it is the current epoch of the tree writer lease.
public final class OriginFileWriteContract {
  /// The flow-control window of the stream into a staged file.
  public static final int WINDOW_BYTES = 1 << 20;

  /// Stages a file and creates missing directories below the required one. Fails with CONFLICT if a
  /// parent is not a directory (`what=folder-is-file`) or the path is one (`what=file-is-folder`),
  /// and with STORAGE_ERROR if the file does not fit beside those already staged.
  public static final RpcMethod<BeginFile, StagingHandle> BEGIN_FILE =
      new RpcMethod<>("origin.call.begin-file.v1", BeginFile.class, StagingHandle.class);

  /// Responds once the stream has ended and all data is flushed.
  public static final RpcMethod<SealFile, SealedFile> SEAL_FILE =
      new RpcMethod<>("origin.call.seal-file.v1", SealFile.class, SealedFile.class, 90_000);

  /// Atomically publishes a sealed file. CONFLICT, NOT_FOUND and an [OriginRefusal] guarantee that
  /// it was not published. After any other failure it may have been published, or still may be.
  public static final RpcMethod<PublishFile, FoundFile> PUBLISH_FILE =
      new RpcMethod<>("origin.call.publish-file.v1", PublishFile.class, FoundFile.class, 45_000);

  public static final RpcMethod<DiscardFile, EmptyResponse> DISCARD_FILE =
      new RpcMethod<>("origin.call.discard-file.v1", DiscardFile.class, EmptyResponse.class);

  /// Copies a file to the origin's quarantine before it is replaced. Fails with CONFLICT
  /// (`what=file-changed`) if the fingerprint differs. Succeeds if the file does not exist.
  public static final RpcMethod<QuarantineFile, EmptyResponse> QUARANTINE_FILE =
      new RpcMethod<>(
          "origin.call.quarantine-file.v1", QuarantineFile.class, EmptyResponse.class, 45_000);

  /// Removes a file. Fails with CONFLICT (`what=file-changed`) if the fingerprint differs. Succeeds
  /// if the file does not exist.
  public static final RpcMethod<RemoveFile, EmptyResponse> REMOVE_FILE =
      new RpcMethod<>("origin.call.remove-file.v1", RemoveFile.class, EmptyResponse.class, 45_000);

  /// Durably creates a directory and its missing parents. Idempotent. Fails like [#BEGIN_FILE].
  public static final RpcMethod<CreateDirectory, EmptyResponse> CREATE_DIRECTORY =
      new RpcMethod<>(
          "origin.call.create-directory.v1", CreateDirectory.class, EmptyResponse.class, 45_000);

  /// Removes a directory if it is empty.
  public static final RpcMethod<RemoveDirectory, DirectoryRemoval> REMOVE_DIRECTORY =
      new RpcMethod<>(
          "origin.call.remove-directory.v1", RemoveDirectory.class, DirectoryRemoval.class, 45_000);

  /// Requests a directory. See [BeginFile] for the fields; the directory is level 1.
  public record CreateDirectory(
      String path, String requiredDirectory, PathAttributes counterpart, long epoch) {}

  /// Requests removal of a directory.
  ///
  /// @param pruning true if no client asked for it; the directory then stays if it has an owner or
  ///   permissions of its own
  public record RemoveDirectory(String path, boolean pruning, long epoch) {}

  public record DirectoryRemoval(boolean absent) {}

  /// Describes a file to stage.
  ///
  /// @param modified the modification time to set if the backend supports it; null for the time of
  ///   writing
  /// @param requiredDirectory an ancestor that must exist; empty for the root
  /// @param counterpart the attributes for the file and its directories, where they are new
  public record BeginFile(
      String path,
      long sizeBytes,
      @Nullable Instant modified,
      String requiredDirectory,
      PathAttributes counterpart) {}

  /// Identifies a staged file and the stream that receives its data.
  public record StagingHandle(String stagingId, StreamTicket ticket) {}

  public record SealFile(String stagingId) {}

  public record SealedFile(long sizeBytes) {}

  /// Requests publication of a staged file.
  ///
  /// @param expected null to replace any version; otherwise a mismatch fails with CONFLICT
  ///   (`what=file-changed`)
  public record PublishFile(String stagingId, @Nullable ExpectedFile expected, long epoch) {}

  /// A precondition on the file being replaced.
  ///
  /// @param fingerprint null if the file must not exist
  public record ExpectedFile(@Nullable Fingerprint fingerprint) {}

  public record DiscardFile(String stagingId) {}

  public record QuarantineFile(String path, Fingerprint fingerprint) {}

  /// Requests removal of a file.
  ///
  /// @param quarantine whether to preserve the content in quarantine
  public record RemoveFile(String path, Fingerprint fingerprint, boolean quarantine, long epoch) {}

  private OriginFileWriteContract() {}
}
