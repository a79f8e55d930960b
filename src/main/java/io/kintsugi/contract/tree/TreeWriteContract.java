package io.kintsugi.contract.tree;

import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ListWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntentList;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.StreamOffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API for writing and deleting files in trees. A read-only tree rejects changes with FORBIDDEN
/// (`what=read-only`).
public final class TreeWriteContract {
  /// The internal bucket in which multipart uploads to trees are assembled. Those that count for a
  /// user's quota are in a bucket of that user, named like this with a hyphen and a suffix.
  public static final String STAGING_BUCKET = ".trees";

  public static final Topic<EntryChanged> ENTRY_CHANGED =
      new Topic<>("tree.event.entry-changed.v1", EntryChanged.class);

  /// Writes a file and responds once the tree's replication factor is met.
  ///
  /// The caller must keep the request alive while the body streams, and end the stream only after
  /// validating its length and checksums; nothing is published before that. Fails with UNAVAILABLE
  /// (`what=origins`, with a reason per origin) if too few replicas can be written. The previous
  /// content then remains, unless the message says that the new content was published.
  public static final RpcMethod<PutEntry, StoredEntry> PUT_ENTRY =
      new RpcMethod<>("tree.call.put-entry.v1", PutEntry.class, StoredEntry.class, 180_000)
          .singleton();

  /// Replaces the metadata of a file, which keeps its content, ETag and modification time.
  public static final RpcMethod<UpdateEntry, Entry> UPDATE_ENTRY =
      new RpcMethod<>("tree.call.update-entry.v1", UpdateEntry.class, Entry.class, 60_000)
          .singleton();

  /// Deletes keys. Each key succeeds or fails independently; deleting an absent key succeeds.
  public static final RpcMethod<DeleteEntries, DeletedEntries> DELETE_ENTRIES =
      new RpcMethod<>(
              "tree.call.delete-entries.v1", DeleteEntries.class, DeletedEntries.class, 600_000)
          .singleton();

  /// Lists the writes and deletes that have not reached every origin yet.
  public static final RpcMethod<ListWriteIntents, WriteIntentList> LIST_PENDING =
      new RpcMethod<>("tree.call.list-pending.v1", ListWriteIntents.class, WriteIntentList.class)
          .singleton();

  /// Event: a key changed.
  public record EntryChanged(String bucket, String key, EntryChange change) {}

  /// Request to write a file, or to create a directory marker if the key ends in `/`.
  ///
  /// @param sizeBytes the exact length of the body
  /// @param info the metadata to store, or null. If its ETag is empty, the body's MD5 is used.
  /// @param caller whose turn the write takes when it has to wait for memory
  /// @param event the bucket event that the write causes; null for a plain PUT
  /// @param original the file of a tree that the body is a copy of, whose restrictions it keeps
  /// @param contentMd5 the hex MD5 that the body must have, or null
  public record PutEntry(
      String bucket,
      String key,
      long sizeBytes,
      WritePrecondition condition,
      @Nullable ObjectInfo info,
      StreamOffer body,
      @Nullable String caller,
      @Nullable BucketEventType event,
      @Nullable CopiedEntry original,
      @Nullable String contentMd5) {

    public PutEntry(
        String bucket,
        String key,
        long sizeBytes,
        WritePrecondition condition,
        @Nullable ObjectInfo info,
        StreamOffer body,
        @Nullable String caller,
        @Nullable BucketEventType event) {
      this(bucket, key, sizeBytes, condition, info, body, caller, event, null, null);
    }

    public BucketEventType eventOrPut() {
      return event == null ? BucketEventType.PUT : event;
    }
  }

  /// The source of a copy.
  public record CopiedEntry(String bucket, String key) {
    /// Stands for several files, whose copy is private.
    public static final CopiedEntry SEVERAL = new CopiedEntry("", "");
  }

  /// Request to replace the content type, headers and user metadata of a file.
  ///
  /// @param etag of the content that the metadata describes; fails with CONFLICT if it was replaced
  public record UpdateEntry(
      String bucket, String key, String etag, WritePrecondition condition, ObjectInfo info) {}

  /// The result of a successful write.
  ///
  /// @param copies the number of origins that store the file
  /// @param created whether no previous file was found
  /// @param pending the origins that do not store it yet
  public record StoredEntry(
      Entry entry, int copies, boolean created, List<UnreachableOrigin> pending) {
    public StoredEntry {
      pending = List.copyOf(pending);
    }
  }

  /// Request to delete up to 1000 keys.
  public record DeleteEntries(String bucket, List<DeleteEntry> entries) {
    public DeleteEntries {
      entries = List.copyOf(entries);
    }
  }

  public record DeleteEntry(String key, WritePrecondition condition) {}

  public record DeletedEntries(List<DeletedEntry> entries) {
    public DeletedEntries {
      entries = List.copyOf(entries);
    }
  }

  /// The outcome of deleting one key. Outcomes are returned in request order.
  ///
  /// @param errorCode the failure code, or null on success
  /// @param errorReason refines the error code
  public record DeletedEntry(
      String key,
      boolean existed,
      @Nullable String errorCode,
      @Nullable String errorMessage,
      @Nullable FailureReason errorReason) {}

  /// The kind of an [EntryChanged] event.
  public enum EntryChange {
    WRITTEN,
    DELETED,
    /// An earlier write or delete has reached the last origin.
    REPLICATED
  }

  private TreeWriteContract() {}
}
