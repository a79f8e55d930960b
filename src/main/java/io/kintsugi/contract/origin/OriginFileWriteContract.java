package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Plain files written to, and taken from, the origins that are registered for them. Calls are sent
/// `at` an origin's id; paths are as in [OriginFileReadContract].
///
/// A file is begun, filled by its stream, sealed (every byte survives a loss of power, and nobody
/// sees it), and published in one step, or discarded. What is neither within ten minutes is
/// discarded.
public final class OriginFileWriteContract {
  /// Makes the folders that are missing, but none that must be there. Fails with CONFLICT and
  /// `what` = `folder-is-file` (a part of the path is no folder) or `file-is-folder` (a folder
  /// bears the name), STORAGE_ERROR if there is no room.
  public static final RpcMethod<BeginFile, BegunFile> BEGIN_FILE =
      new RpcMethod<>("origin.call.begin-file.v1", BeginFile.class, BegunFile.class);

  /// Answers once the stream has ended and all of it is flushed.
  public static final RpcMethod<SealFile, SealedFile> SEAL_FILE =
      new RpcMethod<>("origin.call.seal-file.v1", SealFile.class, SealedFile.class, 90_000);

  /// Gives a sealed file its name: whoever opens that finds the old content whole or the new. After
  /// CONFLICT, NOT_FOUND and STORAGE_ERROR it surely has not happened; after any other failure it
  /// may have, or may yet.
  public static final RpcMethod<PublishFile, FoundFile> PUBLISH_FILE =
      new RpcMethod<>("origin.call.publish-file.v1", PublishFile.class, FoundFile.class, 45_000);

  public static final RpcMethod<DiscardFile, EmptyResponse> DISCARD_FILE =
      new RpcMethod<>("origin.call.discard-file.v1", DiscardFile.class, EmptyResponse.class);

  /// Copies a file that is about to give way to where the store keeps such things on the origin.
  /// CONFLICT (`what=file-changed`) if it bears another stamp. Done too if nothing bears the name.
  public static final RpcMethod<KeepFile, EmptyResponse> KEEP_FILE =
      new RpcMethod<>("origin.call.keep-file.v1", KeepFile.class, EmptyResponse.class, 45_000);

  /// Takes a file away if it bears this stamp; CONFLICT (`what=file-changed`) if it bears another.
  /// Done too if nothing bears the name.
  public static final RpcMethod<RemoveFile, EmptyResponse> REMOVE_FILE =
      new RpcMethod<>("origin.call.remove-file.v1", RemoveFile.class, EmptyResponse.class, 45_000);

  /// A file to be written.
  ///
  /// @param modified the time that it is to bear, where the place can; null: that of its writing
  /// @param within a folder above it, which must be there; `""` is the root
  public record BeginFile(String path, long sizeBytes, @Nullable Instant modified, String within) {
    /// One that bears the time of its writing.
    public BeginFile(String path, long sizeBytes) {
      this(path, sizeBytes, null, "");
    }
  }

  /// A file that is being written.
  ///
  /// @param draft names it to the origin, until it is published or discarded
  /// @param into takes its bytes
  public record BegunFile(String draft, StreamTicket into) {}

  public record SealFile(String draft) {}

  public record SealedFile(long sizeBytes) {}

  /// A draft that is to take its name.
  ///
  /// @param onlyOver null: whatever bears the name is replaced; else fails with CONFLICT
  ///   (`what=file-changed`) unless the name bears this
  public record PublishFile(String draft, @Nullable Standing onlyOver) {}

  /// What bears a name.
  ///
  /// @param stamp null: nothing does
  public record Standing(@Nullable FileStamp stamp) {}

  public record DiscardFile(String draft) {}

  public record KeepFile(String path, FileStamp stamp) {}

  /// A file to be taken away.
  ///
  /// @param keep as [#KEEP_FILE] does
  public record RemoveFile(String path, FileStamp stamp, boolean keep) {
    public RemoveFile(String path, FileStamp stamp) {
      this(path, stamp, false);
    }
  }

  private OriginFileWriteContract() {}
}
