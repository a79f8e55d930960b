package io.kintsugi.contract.tree;

import com.fasterxml.jackson.annotation.JsonValue;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Bus API for defining and reading trees.
///
/// A tree merges directories on several origins into one namespace and serves their plain files in
/// place. S3 clients see it as a bucket; trees and regular buckets share one set of names. Requests
/// for an unknown tree fail with NOT_FOUND (`what=bucket`).
public final class TreeContract {
  public static final Topic<TreeChanged> TREE_CHANGED =
      new Topic<>("tree.event.tree-changed.v1", TreeChanged.class);

  /// Creates a tree or replaces its definition. Fails with VALIDATION_ERROR, with one detail per
  /// invalid field, or with CONFLICT if this tree and another would modify the same directory.
  public static final RpcMethod<PutTree, Tree> PUT_TREE =
      new RpcMethod<>("tree.call.put-tree.v1", PutTree.class, Tree.class);

  public static final RpcMethod<GetTree, Tree> GET_TREE =
      new RpcMethod<>("tree.call.get-tree.v1", GetTree.class, Tree.class);
  public static final RpcMethod<ListTrees, Trees> LIST_TREES =
      new RpcMethod<>("tree.call.list-trees.v1", ListTrees.class, Trees.class);

  /// Deletes a tree's definition. Its files are not touched.
  public static final RpcMethod<DeleteTree, EmptyResponse> DELETE_TREE =
      new RpcMethod<>("tree.call.delete-tree.v1", DeleteTree.class, EmptyResponse.class);

  /// Lists one page of keys. Fails with UNAVAILABLE if no origin responds and no metadata is
  /// cached.
  public static final RpcMethod<ListEntries, EntryPage> LIST_ENTRIES =
      new RpcMethod<>("tree.call.list-entries.v1", ListEntries.class, EntryPage.class);

  /// Looks up a key. Fails with NOT_FOUND (`what=key`) only if the key is known to be absent from
  /// every origin. Fails with UNAVAILABLE, with a reason per unreachable origin, if its existence
  /// cannot be determined and it is not cached.
  public static final RpcMethod<FindEntry, FoundEntry> FIND_ENTRY =
      new RpcMethod<>("tree.call.find-entry.v1", FindEntry.class, FoundEntry.class);

  /// Streams a file to the request's ticket and responds when the first bytes are available. Fails
  /// like [#FIND_ENTRY], or with CORRUPT if every replica is corrupt.
  public static final RpcMethod<ReadEntry, OpenedEntry> READ_ENTRY =
      new RpcMethod<>("tree.call.read-entry.v1", ReadEntry.class, OpenedEntry.class, 90_000);

  public record TreeChanged(String name) {}

  /// A directory on an origin that contributes files to a tree.
  ///
  /// @param path relative to the origin's root; `""` is the root
  /// @param priority lower values are preferred
  public record Source(String originId, String path, int priority) {}

  /// The definition of a tree.
  ///
  /// @param version incremented on every change of the definition
  /// @param writes whether clients may write and delete files
  /// @param replicationFactor replicas that must be durable before a write is acknowledged
  /// @param maintenance null for the default policy
  /// @param partialListings whether S3 listings may omit the files of unreadable sources
  /// @param exclude patterns of the keys to leave out, besides system folders
  public record Tree(
      String name,
      List<Source> sources,
      ConflictPolicy conflicts,
      Instant created,
      long version,
      boolean writes,
      int replicationFactor,
      @Nullable MaintenancePolicy maintenance,
      boolean partialListings,
      List<String> exclude) {
    public Tree {
      sources = List.copyOf(sources);
      exclude = List.copyOf(exclude);
    }

    public MaintenancePolicy effectiveMaintenance() {
      return maintenance == null ? MaintenancePolicy.defaults(writes) : maintenance;
    }

    /// Returns the limit for verifying and copying the tree's files.
    public FileRateLimit rateLimit() {
      return new FileRateLimit(effectiveMaintenance().bytesPerSecond(), name);
    }
  }

  /// Request to create or replace a tree. See [Tree] for the other fields.
  ///
  /// @param ifVersion the expected current version, or null for an unconditional write
  /// @param replicationFactor from 1 to the number of origins; null means 2, or 1 for a single
  ///   origin
  /// @param maintenance null for the default policy
  public record PutTree(
      String name,
      List<Source> sources,
      ConflictPolicy conflicts,
      @Nullable Long ifVersion,
      boolean writes,
      @Nullable Integer replicationFactor,
      @Nullable MaintenancePolicy maintenance,
      boolean partialListings,
      List<String> exclude) {
    public PutTree {
      sources = List.copyOf(sources);
      exclude = List.copyOf(exclude);
    }
  }

  public record GetTree(String name) {}

  public record ListTrees() {}

  public record Trees(List<Tree> trees) {
    public Trees {
      trees = List.copyOf(trees);
    }
  }

  public record DeleteTree(String name) {}

  /// Request for the keys after `after`, in UTF-8 byte order.
  ///
  /// @param delimiter keys containing it after the prefix are grouped into common prefixes
  /// @param max the page size, 0 to 1000
  public record ListEntries(
      String bucket, String prefix, @Nullable String delimiter, @Nullable String after, int max) {}

  /// One page of a tree listing.
  ///
  /// @param next the `after` value for the next page, or null on the last page
  /// @param complete whether every origin responded
  /// @param asOf for a page served from the cache, when its oldest entry was observed; otherwise
  ///   null
  /// @param skipped paths in the page's range that are special files or links that are not followed
  public record EntryPage(
      List<Entry> entries,
      List<String> commonPrefixes,
      @Nullable String next,
      boolean complete,
      List<UnreachableOrigin> unreachable,
      @Nullable Instant asOf,
      List<String> skipped) {
    public EntryPage {
      entries = List.copyOf(entries);
      commonPrefixes = List.copyOf(commonPrefixes);
      unreachable = List.copyOf(unreachable);
      skipped = List.copyOf(skipped);
    }
  }

  /// An origin that could not serve a request.
  ///
  /// @param unreadableKey the first directory or file that a listing could not read, or null if the
  ///   origin failed as a whole
  public record UnreachableOrigin(String originId, String reason, @Nullable String unreadableKey) {
    public UnreachableOrigin(String originId, String reason) {
      this(originId, reason, null);
    }
  }

  /// A key and all replicas found for it. A key that ends in `/` is a directory marker.
  ///
  /// @param fingerprint the fingerprint of the primary replica, which defines the key's content
  /// @param etag unquoted; changes only with the content or its modification time
  /// @param originId the origin of the primary replica
  /// @param conflictOf the original key if this entry is a conflict alias, otherwise null
  /// @param info the metadata that a client stored for this content, or null
  public record Entry(
      String key,
      Fingerprint fingerprint,
      String etag,
      String originId,
      @Nullable String conflictOf,
      List<Copy> copies,
      @Nullable ObjectInfo info) {
    public Entry {
      copies = List.copyOf(copies);
    }
  }

  /// One replica of a key.
  ///
  /// @param sha256 hexadecimal, or null if unknown
  /// @param verified when the content was last hashed
  /// @param linkedKey the key of the file that the replica is a symbolic link to. Null for a
  ///   regular file, and in listings.
  public record Copy(
      String originId,
      String path,
      Fingerprint fingerprint,
      ReplicaRelation relation,
      @Nullable String sha256,
      @Nullable Instant verified,
      @Nullable String linkedKey) {}

  public record FindEntry(String bucket, String key) {}

  /// The result of a key lookup.
  ///
  /// @param complete whether every origin responded
  /// @param asOf for a result served from the cache, when it was observed; otherwise null
  public record FoundEntry(
      Entry entry, boolean complete, List<UnreachableOrigin> unreachable, @Nullable Instant asOf) {
    public FoundEntry {
      unreachable = List.copyOf(unreachable);
    }
  }

  /// Request to read a range of a file. See [ByteRange#resolve] for the failures.
  ///
  /// @param caller whose turn the read takes when it has to wait for memory
  public record ReadEntry(
      String bucket, String key, ByteRange range, StreamTicket into, @Nullable String caller) {}

  /// Describes a read that has started.
  ///
  /// @param servedFrom the origin that supplied the first bytes, or [#CACHE]
  /// @param asOf for content served from the offline cache, when it was cached; otherwise null
  public record OpenedEntry(
      Entry entry,
      long offset,
      long lengthBytes,
      String servedFrom,
      boolean complete,
      List<UnreachableOrigin> unreachable,
      @Nullable Instant asOf) {
    public static final String CACHE = "cache";

    public OpenedEntry {
      unreachable = List.copyOf(unreachable);
    }
  }

  /// Selects the content to serve when the replicas of a key differ.
  public enum ConflictPolicy implements LabeledEnum {
    /// The replica on the preferred source.
    PRIORITY,
    /// The most recently modified replica.
    NEWEST,
    /// Like [#PRIORITY], and also lists the other contents as `<key> (from <origin>)`.
    KEEP_BOTH;

    @Override
    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }

    @Override
    public String toString() {
      return label();
    }
  }

  /// How a replica compares to the primary replica of its key.
  public enum ReplicaRelation {
    /// It is the primary.
    CHOSEN,
    /// The hashes are equal.
    SAME,
    /// The sizes are equal, but a hash is missing.
    UNVERIFIED,
    DIFFERS,
    /// The content changed while size and modification time did not. Never served.
    CORRUPT;

    @JsonValue
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private TreeContract() {}
}
