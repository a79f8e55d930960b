package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API for the catalog journal files on a shard origin. Calls are addressed with
/// `at(originId)`.
public final class OriginJournalContract {
  /// Lists journal files without requiring ownership, because a catalog that is being rebuilt has
  /// no origin rows yet.
  public static final RpcMethod<ListJournal, JournalFiles> LIST_JOURNAL =
      new RpcMethod<>("origin.call.list-journal.v1", ListJournal.class, JournalFiles.class, 10_000);

  public static final RpcMethod<ReadJournal, JournalBytes> READ_JOURNAL =
      new RpcMethod<>("origin.call.read-journal.v1", ReadJournal.class, JournalBytes.class);

  /// Responds once the data and the file's directory entry are durable. Fails with CONFLICT if the
  /// offset is not the end of the file.
  public static final RpcMethod<AppendJournal, JournalAppended> APPEND_JOURNAL =
      new RpcMethod<>(
          "origin.call.append-journal.v1", AppendJournal.class, JournalAppended.class, 10_000);

  public static final RpcMethod<RemoveJournal, EmptyResponse> REMOVE_JOURNAL =
      new RpcMethod<>("origin.call.remove-journal.v1", RemoveJournal.class, EmptyResponse.class);

  /// Replaces the membership file. After a crash, a listing returns the old or the new content.
  public static final RpcMethod<WriteMembership, EmptyResponse> WRITE_MEMBERSHIP =
      new RpcMethod<>(
          "origin.call.write-membership.v1", WriteMembership.class, EmptyResponse.class, 10_000);

  public record WriteMembership(String incarnation, InlineBytes bytes) {}

  public record ListJournal() {}

  /// The journal files of an origin and the identity in its marker. The marker fields are null if
  /// there is no marker or the cluster key does not verify it.
  ///
  /// @param membership the content of the membership file, or null if none is intact
  public record JournalFiles(
      @Nullable String clusterId,
      @Nullable String markerOriginId,
      @Nullable String markerIncarnation,
      List<JournalFile> files,
      @Nullable InlineBytes membership) {
    public JournalFiles {
      files = List.copyOf(files);
    }
  }

  /// A journal file, named relative to the journal directory.
  ///
  /// @param modified null if unknown
  public record JournalFile(String name, long sizeBytes, @Nullable Instant modified) {}

  /// Reads at most the size of the largest record. A background read that a local disk cannot serve
  /// fails with CORRUPT.
  public record ReadJournal(String name, long offset, int lengthBytes, IoClass ioClass) {}

  /// The data read. A short result indicates the end of the file.
  public record JournalBytes(InlineBytes bytes) {}

  /// Creates a file (offset 0) or appends to one that this process created. A file accepts no
  /// further appends after a failure.
  ///
  /// @param offset the number of bytes appended so far
  /// @param last whether to close the file afterwards
  public record AppendJournal(
      String name, String incarnation, long offset, InlineBytes bytes, boolean last) {}

  /// Confirms a durable append. Snapshots may become durable only with their last append.
  ///
  /// @param closed true if the file accepts no more data, for example because the backend cannot
  ///   append; null means false
  public record JournalAppended(long sizeBytes, @Nullable Boolean closed) {}

  /// Removes files that a complete snapshot supersedes. Files that are open for appending are
  /// skipped.
  public record RemoveJournal(String incarnation, List<String> names, String reason) {
    public RemoveJournal {
      names = List.copyOf(names);
    }
  }

  private OriginJournalContract() {}
}
