package io.kintsugi.storage.driver;

import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.core.stream.BorrowedBuffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Blocking file access to one storage backend, such as a directory, share or bucket. Names are
/// `/`-separated paths relative to the backend's root; `""` is the root.
///
/// Any call may block indefinitely on a hung mount, so calls must run on threads dedicated to this
/// backend. Failures are classified by [DriverError]. "Durable" means surviving a power loss.
/// Drivers that resolve names themselves never follow a symbolic link below the root.
/// `DriverConformance` tests this contract against every implementation.
public interface StorageDriver extends AutoCloseable {
  /// Identifies the current root. A different disk at the same path has a different identity.
  ///
  /// @param key an opaque value, only compared for equality
  record Identity(String key) {}

  /// Capacity as reported by the backend.
  ///
  /// @param freeBytes bytes available to this process
  /// @param freeInodes the number of files that can still be created; -1 if unlimited or unknown
  record Space(long totalBytes, long freeBytes, long freeInodes) {
    /// The backend is unlimited or does not report its capacity.
    public static final Space UNKNOWN = new Space(Long.MAX_VALUE, Long.MAX_VALUE, -1);
  }

  /// The type of a directory entry.
  enum Kind {
    FILE,
    DIRECTORY,
    /// A symbolic link (never followed), a device, or a name that this API cannot represent.
    OTHER,
    /// The entry's attributes could not be read, so only its name is known.
    UNREADABLE
  }

  /// The metadata of a directory entry.
  ///
  /// @param name the last path segment
  /// @param sizeBytes 0 unless it is a file
  /// @param modified the epoch if unknown
  /// @param tag an opaque value that changes with every write through the backend; null if the
  ///   backend provides none
  record Entry(String name, Kind kind, long sizeBytes, Instant modified, @Nullable String tag) {
    /// Returns the sort key. Directories get a trailing `/`, so that their contents follow them
    /// directly in full-path order.
    public String key() {
      return kind == Kind.DIRECTORY ? name + "/" : name;
    }
  }

  /// One page of a listing.
  ///
  /// @param next the key to continue after, even if this page is empty; null on the last page
  record Page(List<Entry> entries, @Nullable String next) {
    public Page {
      entries = List.copyOf(entries);
    }
  }

  /// A sorted range of a directory that is held in memory, so that its pages need no further scan.
  /// Thread-safe.
  interface Listing {
    /// Returns the number of entries, or more if their names are unusually long.
    int size();

    /// Returns the key after which the directory continues, or null if the range reaches its end.
    @Nullable String end();

    /// Like [StorageDriver#list(String, String, int)], within the range.
    Page page(String after, int limit) throws DriverException;
  }

  /// An event from a watched directory. Paths are relative to the backend root.
  sealed interface Change {
    /// A file or directory was created or modified.
    record Updated(String path, boolean directory) implements Change {}

    record Deleted(String path) implements Change {}

    /// Events below this directory were lost, so it must be rescanned.
    record Overflowed(String directory) implements Change {}

    /// The watch has stopped. The caller must start a new one to receive further events.
    record WatchFailed(DriverError error) implements Change {}
  }

  /// Whether the backend can copy byte ranges between files.
  sealed interface RangeCopySupport {
    /// Ranges are copied without passing through this process.
    ///
    /// @param minPieceBytes minimum size of each copied range and of the data written between two
    ///   ranges, except for the last piece
    /// @param maxPieces maximum number of pieces per file
    record ServerSide(long minPieceBytes, int maxPieces) implements RangeCopySupport {}

    /// Copying requires reading the data and writing it back.
    record Unsupported(String reason) implements RangeCopySupport {}
  }

  /// An active directory watch.
  interface WatchHandle extends AutoCloseable {
    /// Stops the watch and releases its thread and descriptor. No event is delivered afterwards. If
    /// called by the listener, the current event is the last.
    @Override
    void close();
  }

  /// Decides whether a directory of this machine may serve as the root. May block.
  interface RootCheck {
    /// Returns why the directory must not be used, or null if it may.
    @Nullable String findProblem(Path realPath) throws IOException;
  }

  /// Restricts a backend on this machine's file system. Call before the first operation.
  ///
  /// @param check runs whenever the root's path leads to another directory than before; while it
  ///   objects, operations fail with [DriverError.Misconfigured]
  /// @param deniedModeBits the permissions that new files and directories never get
  default void restrict(RootCheck check, int deniedModeBits) {}

  /// Receives the traffic of a driver, on any thread.
  interface TrafficListener {
    void onTraffic(long requests, long downloadedBytes, long uploadedBytes);
  }

  /// Reports every request to the listener. Returns false if the driver cannot.
  default boolean reportTrafficTo(TrafficListener listener) {
    return false;
  }

  /// Returns the listing of an object store, or null if the backend has real directories.
  default @Nullable FlatListing flatListing() {
    return null;
  }

  /// Lists files across directories, with the checksums that the backend has stored for them.
  interface FlatListing {
    /// Lists the files anywhere below a directory with one request. [Entry#name] is the whole path.
    ///
    /// @param after the path to start after
    Page listBelow(String directory, String after) throws DriverException;

    /// Reports the path and [Entry#tag] of each written file, before its write returns.
    void reportWritesTo(BiConsumer<String, String> listener);
  }

  /// Sets how a driver reads a private key whenever it connects. Call before the first operation.
  default void readKeysWith(SecretFileReader reader) {}

  /// Returns the gate that this driver's logins pass, or null if it has no credentials.
  default @Nullable LoginGate loginGate() {
    return null;
  }

  /// Calls [LoginGate#requestRetry] if there is a gate.
  default void requestLoginRetry() {
    var gate = loginGate();
    if (gate != null) {
      gate.requestRetry();
    }
  }

  /// Returns the key for which the last connection was refused, or null.
  default @Nullable UntrustedHostKey untrustedHostKey() {
    return null;
  }

  /// Makes operations on names fail with [DriverError.Disconnected] unless the root that they
  /// actually use has this identity, where the backend can tell. Also repeats the [RootCheck] at
  /// the next operation. Does not block.
  default void expectRoot(Identity identity) {}

  /// Returns the root's identity. Fails with [DriverError.NotFound] if the root does not exist.
  Identity identity() throws DriverException;

  /// Returns keys of which any one recognizes the root after a reboot has renumbered the devices.
  /// They are stored instead of the [#identity]. Empty if that lasts, or if nothing else would.
  default List<String> lastingKeys() throws DriverException {
    return List.of();
  }

  /// Names the device that stores the root, or returns null if it is unknown. Roots on one device
  /// fail together.
  default @Nullable String device() throws DriverException {
    return null;
  }

  /// Returns whether the backend can make a file's content durable.
  default boolean canFlush() throws DriverException {
    return true;
  }

  /// Lists the disks or the server behind a directory of this machine, as `OriginHardware` does.
  /// Returns null for other roots.
  default @Nullable String hardware(String node) throws DriverException {
    return null;
  }

  /// Returns the mount point on which the machine should have mounted the root's file system but
  /// has not, or null.
  default @Nullable String findMissingMount() {
    return null;
  }

  /// Returns the paths below the root at which this machine has mounted other file systems, each
  /// with an opaque identity of what is mounted, which is empty if unknown. It touches no network
  /// mount, so it cannot hang on one. Of an identity with two lines, the first survives a reboot,
  /// and the second is what earlier releases recorded.
  default Map<String, String> listMountPoints(Predicate<String> filter) throws DriverException {
    return Map.of();
  }

  /// What a file server reveals about the file system that holds a directory.
  ///
  /// @param key equal for two directories of one file system at the same moment
  /// @param identity changes if the directory's file system is unmounted; empty if unknown. If it
  ///   has several lines, any one of them recognizes the file system
  /// @param stable whether the identity stays the same when the file system is mounted again
  record ServerFileSystem(String key, String identity, boolean stable) {}

  /// Asks a file server about a directory's file system. Returns null if it does not tell.
  default @Nullable ServerFileSystem findServerFileSystem(String directory) throws DriverException {
    return null;
  }

  /// Durably creates the root and any missing parents.
  void createRoot() throws DriverException;

  /// Returns the names of a directory's direct children in no particular order. A remote driver
  /// fails with [DriverError.Io] if they would take too much memory.
  List<String> list(String directory) throws DriverException;

  /// Like [#list(String)], but only the matching names count towards the memory limit.
  default List<String> list(String directory, Predicate<String> filter) throws DriverException {
    return list(directory).stream().filter(filter).toList();
  }

  /// Returns an entry's metadata without following symbolic links. Fails with
  /// [DriverError.NotFound] if it does not exist.
  Entry stat(String name) throws DriverException;

  /// Lists a directory's direct children in UTF-8 byte order of their keys, omitting temporary
  /// files. Memory use is bounded by `limit`, regardless of the directory's size.
  ///
  /// @param after the [Entry#key] to start after; `""` for the first page
  Page list(String directory, String after, int limit) throws DriverException;

  /// Reads up to `limit` entries of a directory in one scan, for paging through them later.
  default Listing readListing(String directory, String after, int limit) throws DriverException {
    var page = list(directory, after, limit);
    var builder =
        new ListingPageBuilder<Entry>(after, limit, entry -> entry.kind() == Kind.DIRECTORY);
    page.entries().forEach(entry -> builder.add(entry, entry.name()));
    return builder.toListing(entry -> entry, page.next());
  }

  /// Returns the target of a symbolic link, or null if the entry is not a link that the backend can
  /// read. An absolute target below the root is returned relative to the link's directory.
  default @Nullable String readLink(String name) throws DriverException {
    return null;
  }

  /// Creates a directory whose parent exists. Idempotent.
  void createDirectory(String directory) throws DriverException;

  /// Removes a directory. Fails unless it is empty.
  void removeDirectory(String directory) throws DriverException;

  /// Creates a file, failing with [DriverError.AlreadyExists] at the latest on flush if the name is
  /// in use. The file may be invisible until [WriteHandle#flush].
  ///
  /// A missing parent directory is created, but no further ancestor and never the root, so a lost
  /// root is not silently recreated.
  ///
  /// @param sizeBytes the number of bytes that will be written, or -1 if unknown
  WriteHandle createNew(String name, long sizeBytes) throws DriverException;

  /// Like [#createNew(String, long)] with an unknown size.
  default WriteHandle createNew(String name) throws DriverException {
    return createNew(name, -1);
  }

  /// Starts a file that atomically replaces `name` when published. Creates the parent like
  /// [#createNew]. If the name is a directory, fails with [DriverError.AlreadyExists] at the latest
  /// on publish.
  ///
  /// @param sizeBytes the number of bytes that will be written, or -1 if unknown
  ReplaceHandle createReplacing(String name, long sizeBytes) throws DriverException;

  /// Like [#createReplacing], but only the owner has access, if the backend can create such a file.
  default ReplaceHandle createPrivateReplacing(String name, long sizeBytes) throws DriverException {
    return createReplacing(name, sizeBytes);
  }

  /// Like [#createDirectory], and [sets][#writeAttributes] the attributes. Even after a failure, a
  /// new directory is not open to the users that they keep out.
  default void createDirectoryWith(String directory, UserFileAttributes attributes)
      throws DriverException {
    createPrivateDirectory(directory);
    writeAttributes(directory, attributes);
  }

  /// Like [#createDirectory], but only the owner has access, if the backend can create it that way.
  default void createPrivateDirectory(String directory) throws DriverException {
    createDirectory(directory);
  }

  /// Returns the attributes of a file or directory, or null if the backend has none.
  default @Nullable UserFileAttributes readAttributes(String name) throws DriverException {
    return null;
  }

  /// Returns the attributes of the directories above the root that the backend shows, nearest
  /// first.
  default List<UserFileAttributes> readRootAncestors() throws DriverException {
    return List.of();
  }

  /// Sets as many of the attributes as the backend permits. If it refuses the owner, the group or
  /// an ACL, the mode is narrowed to [UserFileAttributes#safeMode]. Fails with
  /// [DriverError.AccessDenied] if a file cannot be closed to the users that they keep out.
  default void writeAttributes(String name, UserFileAttributes attributes) throws DriverException {}

  default RangeCopySupport rangeCopySupport() throws DriverException {
    return new RangeCopySupport.Unsupported("this origin type does not support range copies");
  }

  /// Like [#createPrivateReplacing], but ranges may be copied from an existing file.
  ///
  /// @param base the file to copy from, often the one being replaced; null if nothing is copied
  default AssembleHandle createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    throw DriverException.io(name, "this origin type does not support range copies");
  }

  /// Returns whether a file has further hard links and may be [overwritten][#overwrite]. Replacing
  /// it would leave the other names with the old content.
  default boolean canOverwriteLinked(String name) throws DriverException {
    return false;
  }

  /// Durably overwrites a range of a file for which [#canOverwriteLinked] holds, and restores its
  /// attributes and modification time. Not atomic: a crash can leave part of the range written and
  /// the time changed.
  ///
  /// @param expected the call fails unless the file still has this size and modification time
  default void overwrite(String name, Entry expected, long position, ByteBuffer bytes)
      throws DriverException {
    throw DriverException.io(name, "this origin type cannot overwrite files");
  }

  /// Durably sets the modification time after an interrupted [#overwrite].
  default void restoreModifiedTime(String name, Instant modified) throws DriverException {
    throw DriverException.io(name, "this origin type cannot overwrite files");
  }

  /// Returns the interval within which two writes may get the same modification time. Zero if the
  /// backend provides content tags.
  default Duration timestampGranularity() {
    return Duration.ofSeconds(2);
  }

  /// Returns whether [#createAppending] is supported.
  boolean canAppend();

  /// Creates a file like [#createNew] that can be extended and flushed repeatedly while it is being
  /// read. Requires [#canAppend].
  AppendHandle createAppending(String name) throws DriverException;

  ReadHandle openRead(String name) throws DriverException;

  /// Like [#openRead], but bypasses the page cache where possible. Intended for data that is read
  /// only once.
  default ReadHandle openUncached(String name) throws DriverException {
    return openRead(name);
  }

  /// Opens a file for reads that can be limited to the page cache. May wait for the disk. It need
  /// not check the root or the links on the way, so the caller must authenticate what it reads.
  ///
  /// @return null if the backend cannot tell what is cached, or on any error
  default @Nullable CachedFile openCached(String name) {
    return null;
  }

  /// A regular file or directory that no link leads to.
  ///
  /// @param content all its bytes, read while it matched the entry; null if they were not read
  record PlainFile(Entry entry, @Nullable ByteBuffer content) {}

  /// Does the work of a [#stat] of a file and of each of its parents in one pass, and reads a small
  /// file. Fails with [DriverError.NotFound] if the file is missing or a parent is not a directory.
  ///
  /// @param maxContentBytes a larger or empty file is not read
  /// @return null if the backend has no such shortcut, or if the path needs a closer look
  default @Nullable PlainFile findPlainFile(String name, int maxContentBytes)
      throws DriverException {
    return null;
  }

  /// Returns a file's size in bytes without opening it.
  long sizeOf(String name) throws DriverException;

  /// Where a file is on its device.
  ///
  /// @param deviceOffset that of its first byte, or 0 if the file system does not tell
  record FilePosition(long deviceOffset, long sizeBytes) {}

  /// Returns whether [#locate] is supported.
  default boolean canLocate() {
    return false;
  }

  /// Returns the positions of a directory's files by name, so that they can be read in disk order.
  /// Omits names that are not regular files.
  default Map<String, FilePosition> locate(String directory, List<String> fileNames)
      throws DriverException {
    return Map.of();
  }

  /// Returns whether a directory exists. The result is unspecified if a file has its name.
  default boolean hasDirectory(String directory) throws DriverException {
    try {
      sizeOf(directory);
      return true;
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return false;
      }
      throw e;
    }
  }

  /// Makes a file's content durable, regardless of which process wrote it.
  void flushFile(String name) throws DriverException;

  /// Makes the directory's current entries durable.
  void flushDirectory(String directory) throws DriverException;

  /// Reads at most the first `maxBytes` of a file.
  default byte[] readSmall(String name, int maxBytes) throws DriverException {
    try (var file = openRead(name)) {
      var content = ByteBuffer.allocate(maxBytes);
      file.read(content, 0);
      return Arrays.copyOf(content.array(), content.position());
    }
  }

  /// Creates a file and makes its content and directory entry durable.
  void createSmall(String name, byte[] content) throws DriverException;

  /// Overwrites an existing file and makes its content and directory entry durable.
  void rewriteSmall(String name, byte[] content) throws DriverException;

  /// Removes a file. Idempotent. The removal is durable once the directory is flushed.
  void remove(String name) throws DriverException;

  /// Like [#remove], but a backend that repeats requests spares a file with another
  /// [tag][Entry#tag]. It may then fail with [DriverError.AlreadyExists].
  ///
  /// @param tag null to remove any content
  default void removeTagged(String name, @Nullable String tag) throws DriverException {
    remove(name);
  }

  /// Renames a file, failing with [DriverError.AlreadyExists] if the target exists. Creates the
  /// target's parent like [#createNew]. Durable once both directories are flushed.
  void move(String from, String to) throws DriverException;

  /// Like [#move], but fails with [DriverError.NotFound] if the target's parent is missing. The
  /// target must not exist.
  default void moveIntoExisting(String from, String to) throws DriverException {
    throw DriverException.io(from, "this origin type cannot rename files");
  }

  /// Aborts the uploads of one name that other clients began more than `age` ago. Fails if the
  /// server does not list them.
  ///
  /// @see ReplaceHandle#makeRevocable
  default void abortForeignUploads(String name, Duration age) throws DriverException {}

  /// A removal that the server refuses if the request arrives late.
  interface ExpiringRemoval {
    /// Fails with [DriverError.Timeout] if the removal has expired. A server with conditional
    /// requests causes [DriverError.AlreadyExists] if the file has another [tag][Entry#tag].
    ///
    /// @param tag null to remove any content
    void remove(@Nullable String tag) throws DriverException;
  }

  /// Prepares a removal from an object store that is valid for at most this long from now.
  default ExpiringRemoval prepareRemoval(String name, Duration validity) throws DriverException {
    throw DriverException.io(name, "this origin type has no requests that expire");
  }

  Space space() throws DriverException;

  /// Estimates whether a file could be created in the directory, without creating one.
  boolean isWritable(String directory) throws DriverException;

  /// Returns true if any process is known to have the file open for writing.
  default boolean isOpenForWriting(String name) throws DriverException {
    return false;
  }

  /// Takes a shared lock on a file, which only shows other processes that it is in use. The lock
  /// ends with the handle, the driver or the process.
  ///
  /// @return null if the backend has no such locks
  default @Nullable Handle lockShared(String name) throws DriverException {
    return null;
  }

  /// Watches a directory recursively for changes by any process. The listener runs on the watch
  /// thread and must not block.
  ///
  /// @return null if the backend does not support change notification
  default @Nullable WatchHandle watch(String directory, Consumer<Change> listener)
      throws DriverException {
    return null;
  }

  /// Aborts incomplete uploads that a crashed process left on the backend, if they started before
  /// `before` and their name matches `isOwned`. After [#purgeRemovedFiles], also deletes the old
  /// versions that earlier removals have left.
  ///
  /// @return the number of aborted uploads and deleted versions
  default int abortStaleUploads(Instant before, Predicate<String> isOwned) throws DriverException {
    return 0;
  }

  /// Declares the root to be a shard origin. The driver then frees the space of the
  /// [ShardOriginFiles] that it removes or replaces, even on a server that would keep them.
  ///
  /// @param onRefusal runs on any thread when the server starts to refuse that
  default void purgeRemovedFiles(Runnable onRefusal) {}

  /// Finds out whether the server of a shard origin keeps removed files or removes live ones.
  ///
  /// @param mayWrite whether a temporary file may be written
  default List<OriginFinding> inspectRetention(boolean mayWrite) throws DriverException {
    return List.of();
  }

  /// Describes, for operators, the guarantees of this interface that the backend cannot provide.
  default List<String> limitations() throws DriverException {
    return List.of();
  }

  /// If the server has offered to encrypt the traffic, refuses connections without that from now on
  /// and returns true. Applies to protocols in which it is optional. Does not block.
  default boolean pinEncryption() {
    return false;
  }

  /// Releases connections, threads and descriptors. Pending and later operations fail with
  /// [DriverError.Disconnected]. Thread-safe and idempotent.
  @Override
  void close();

  /// An open file that the caller must close.
  interface Handle extends AutoCloseable {
    @Override
    void close() throws DriverException;
  }

  /// Writes a file sequentially. Closing neither flushes nor removes the file. Not thread-safe.
  interface WriteHandle extends Handle {
    /// Appends the buffer's remaining bytes. The caller may reuse the buffer afterwards.
    void write(ByteBuffer bytes) throws DriverException;

    /// Appends like [#write] if that only copies the bytes to memory, and otherwise does nothing
    /// and returns false. It never blocks, provided that no other call is in progress.
    default boolean tryBuffer(ByteBuffer bytes) {
      return false;
    }

    /// Optionally starts write-back to shorten the final flush. This guarantees no durability, but
    /// errors are thrown because the final flush might not report them again.
    default void flushAhead() throws DriverException {}

    /// Optionally sends the complete content to the disk, so that the flushes of several files can
    /// share one commit of the file system. This guarantees no durability.
    ///
    /// @param wait whether to return only when the disk has received it
    default void writeOut(boolean wait) throws DriverException {}

    /// Makes the content durable and the file visible under its name. Call after the last write.
    void flush() throws DriverException;
  }

  /// Writes a file that stays invisible until [#publish]. Closing without publishing discards it. A
  /// crash may leave a file that matches [TempFileNames#isTemporary].
  interface ReplaceHandle extends WriteHandle {
    /// Like [StorageDriver#writeAttributes], for the unpublished file. On S3 it must precede the
    /// first write.
    default void setAttributes(UserFileAttributes attributes) throws DriverException {}

    /// Sets the modification time, to the backend's precision. Call directly before [#publish]. Has
    /// no effect on backends that assign the time themselves, such as S3.
    default void setModifiedTime(Instant modified) throws DriverException {}

    /// Makes [#publish] fail with [DriverError.AlreadyExists] unless the target has this
    /// [tag][Entry#tag] when the request arrives. Has no effect without conditional requests.
    ///
    /// @param tag null if the target must not exist
    default void expectTarget(@Nullable String tag) {}

    /// Makes [#publish] depend on something that exists on the backend from now on, and that
    /// another client can take away. A temporary file already does that. Call after the last write.
    default void makeRevocable() throws DriverException {}

    /// Flushes and atomically replaces the target, so readers see either all old or all new
    /// content. Call once, after the last write. The replacement is durable once the directory is
    /// flushed. After [DriverError.Timeout] or [DriverError.Disconnected] the outcome is unknown.
    void publish() throws DriverException;
  }

  /// Assembles a file sequentially from new bytes and ranges of a base file.
  interface AssembleHandle extends ReplaceHandle {
    /// Appends a range of the base file. Concurrent changes to the base may or may not be seen;
    /// compare its entry before and after to detect them.
    void copy(long position, long lengthBytes) throws DriverException;

    /// Opens the unpublished content for read-back, or returns null if the backend cannot. Close
    /// the result before this handle.
    @Nullable ReadHandle openStaged() throws DriverException;

    /// Returns the published file's entry, or null if it might describe another writer's content.
    /// On backends without tags, this is reliable only if [StorageDriver#timestampGranularity]
    /// elapsed between the last write and publishing.
    @Nullable Entry publishedEntry() throws DriverException;

    /// Makes [#publish] move the entry that it replaces to a temporary name in the same atomic
    /// step, if the file system can. The caller must remove it.
    ///
    /// @return that name, or null if the backend never can
    default @Nullable String keepReplaced() {
      return null;
    }
  }

  /// Writes a file at explicit offsets. After a failed write or flush, all unflushed data is in an
  /// unknown state. Closing neither flushes nor removes the file. Not thread-safe.
  interface AppendHandle extends Handle {
    /// Writes the buffer's remaining bytes at `position`.
    void write(ByteBuffer bytes, long position) throws DriverException;

    /// Makes the written bytes and the file length durable.
    void flush() throws DriverException;
  }

  /// Reads a file at explicit offsets. Reads may be concurrent; close only after all have finished.
  interface ReadHandle extends Handle {
    long sizeBytes() throws DriverException;

    /// Fills the buffer and returns the number of bytes read. A short read means end of file.
    int read(ByteBuffer target, long position) throws DriverException;

    /// Like [#read(ByteBuffer, long)], filling the buffers in order.
    default long read(List<ByteBuffer> targets, long position) throws DriverException {
      long read = 0;
      for (var target : targets) {
        read += read(target, position + read);
        if (target.hasRemaining()) {
          break;
        }
      }
      return read;
    }

    /// Reads into a driver-owned buffer to avoid a copy. A short read means end of file.
    ///
    /// @return null if this is currently not possible; the caller then falls back to `read`
    default @Nullable BorrowedBuffer readPooled(long position, int lengthBytes)
        throws DriverException {
      return null;
    }

    /// Returns whether large reads have about the same latency as small ones.
    default boolean prefersLargeReads() {
      return false;
    }

    /// Hints that `[from, to)` will be read sequentially and is no longer being written, so a
    /// remote driver may prefetch it. Does not block, and replaces any earlier hint.
    default void adviseSequentialRead(long from, long to) {}
  }

  /// A file from [StorageDriver#openCached]. It belongs to one thread.
  interface CachedFile extends AutoCloseable {
    /// Returns -1 on any error.
    long sizeBytes();

    /// Returns exactly this range of at most 256 KiB, or null.
    ///
    /// @param wait false to give up unless the range is cached
    @Nullable BorrowedBuffer read(long position, int lengthBytes, boolean wait);

    /// Starts reading exactly this range into the page cache. May wait for the disk.
    void prefetch(long position, long lengthBytes);

    /// Waits until a range is in the page cache, and returns false on any error. Unless the range
    /// was prefetched, the kernel reads ahead beyond it.
    boolean load(long position, long lengthBytes);

    @Override
    void close();
  }
}
