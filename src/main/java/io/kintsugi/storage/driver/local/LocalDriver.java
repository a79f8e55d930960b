package io.kintsugi.storage.driver.local;

import static io.kintsugi.storage.driver.support.ErrnoMapper.callIo;
import static io.kintsugi.storage.driver.support.ErrnoMapper.runIo;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kintsugi.common.filesystem.MountCheck;
import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.common.filesystem.RealPaths;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileNames;
import io.kintsugi.storage.driver.support.ErrnoMapper;
import io.kintsugi.storage.driver.support.FoldedNames;
import io.kintsugi.storage.driver.support.OpenFileRegistry;
import io.kintsugi.storage.driver.support.PathValidator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.NotLinkException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a directory on a local file system.
///
/// Each operation reopens the root, so that a lost or swapped disk is noticed and can be unmounted,
/// and resolves its name from there through a [PathHandle].
public sealed class LocalDriver implements StorageDriver permits MountedDriver {
  private static final int FILE_MODE = 0666;
  private static final int DIRECTORY_MODE = 0777;
  private static final int PRIVATE_FILE_MODE = 0600;
  private static final int PRIVATE_DIRECTORY_MODE = 0700;

  /// On these file systems a write can leave no trace. Most have no change time of their own, and
  /// those in memory do not update it for a write through a memory mapping.
  private static final Set<String> WITHOUT_CHANGE_TIME =
      Set.of(
          "vfat",
          "msdos",
          "exfat",
          "fuseblk",
          "cifs",
          "smb3",
          "fuse.sshfs",
          "fuse.rclone",
          "tmpfs",
          "ramfs");

  /// An operation on a handle that stays open while it runs.
  interface HandleFunction<T extends @Nullable Object> {
    T apply(PathHandle handle) throws IOException, DriverException;
  }

  private interface HandleAction {
    void run(PathHandle handle) throws IOException, DriverException;
  }

  /// What the root must be.
  ///
  /// @param identity null if any identity is accepted
  /// @param accepted the device and inode that last passed, which saves repeating the checks
  private record Expectation(@Nullable String identity, AtomicReference<Object> accepted) {
    Expectation(@Nullable String identity) {
      this(identity, new AtomicReference<>());
    }
  }

  private final Path root;
  private final PageCacheReader pageCache;
  private final StatVfs statVfs = new StatVfs();
  private final OpenFileRegistry files = new OpenFileRegistry();
  private final AtomicLong reservedBytes = new AtomicLong();
  private volatile Expectation expectation = new Expectation(null);
  private volatile @Nullable RootCheck rootCheck;
  private volatile @Nullable FileSystemIdentity lastIdentity;
  private volatile int deniedModeBits;
  private volatile boolean onXfs;
  private volatile boolean hasChangeTimes = true;
  private volatile @Nullable Path realRoot;

  public LocalDriver(Path root) {
    this.root = root.toAbsolutePath().normalize();
    pageCache = new PageCacheReader(this.root);
  }

  final Path root() {
    return root;
  }

  final boolean isOnXfs() {
    return onXfs;
  }

  /// Hook that runs before every path access.
  void requireMounted(String name) throws DriverException {}

  @Override
  public void restrict(RootCheck check, int deniedModeBits) {
    rootCheck = check;
    this.deniedModeBits = deniedModeBits;
  }

  @Override
  public void expectRoot(Identity identity) {
    expectation = new Expectation(identity.key());
  }

  @Override
  public Identity identity() throws DriverException {
    requireUsable("");
    var last = lastIdentity;
    // Most I/O starts with this check, so an unchanged root is recognized without opening it.
    if (last != null
        && last.fileKey().equals(expectation.accepted().get())
        && last.isAt(root, statVfs)) {
      return callIo("", () -> new Identity(identityKey(last)));
    }
    return callOnAnyRoot(handle -> new Identity(identityKey(identityOf(handle))));
  }

  @Override
  public List<String> lastingKeys() throws DriverException {
    return callOnAnyRoot(
        handle -> identityOf(handle).lastingKey(handle, MountTable.entries()).stream().toList());
  }

  private FileSystemIdentity identityOf(PathHandle handle) throws IOException {
    var identity = FileSystemIdentity.of(handle, statVfs, lastIdentity);
    lastIdentity = identity;
    return identity;
  }

  @Override
  public String device() throws DriverException {
    return callOnAnyRoot(handle -> BlockDevices.nameOf(handle.path()));
  }

  @Override
  public String hardware(String node) throws DriverException {
    return callOnAnyRoot(handle -> HardwareProbe.ofDirectory(handle.path(), node));
  }

  String identityKey(FileSystemIdentity identity) throws IOException {
    return identity.key();
  }

  @Override
  public @Nullable String findMissingMount() {
    return Objects.toString(MountCheck.findMissingMount(root), null);
  }

  @Override
  public Map<String, String> listMountPoints(Predicate<String> filter) throws DriverException {
    var top = Objects.requireNonNullElse(realRoot, root);
    return callIo(
        "",
        () -> {
          var table = MountTable.entries();
          var identities = new HashMap<String, String>();
          for (var path : MountTable.findBelow(top, table)) {
            if (filter.test(path)) {
              identities.put(path, MountIdentity.of(top.resolve(path), table, statVfs));
            }
          }
          return identities;
        });
  }

  @Override
  public void createRoot() throws DriverException {
    requireUsable("");
    runIo(
        "",
        () -> {
          requireAllowed(RealPaths.resolve(root));
          var created = new ArrayList<Path>();
          for (var ancestor = root;
              ancestor != null && Files.notExists(ancestor);
              ancestor = ancestor.getParent()) {
            created.add(ancestor);
          }
          if (!Files.isDirectory(root)) {
            var parent = Files.createDirectories(Objects.requireNonNull(root.getParent()));
            try (var handle = PathHandle.openRoot(parent)) {
              handle.createDirectory(root.toString(), DIRECTORY_MODE & ~deniedModeBits);
            }
          }
          for (var directory : created) {
            force(Objects.requireNonNull(directory.getParent()));
          }
        });
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    return list(directory, _ -> true);
  }

  @Override
  public List<String> list(String directory, Predicate<String> filter) throws DriverException {
    return callInDirectory(
        directory,
        handle -> {
          var names = new ArrayList<String>();
          try (var entries = Files.newDirectoryStream(handle.path())) {
            for (var entry : entries) {
              var name = LocalFileNameCodec.fileName(entry);
              if (filter.test(name)) {
                names.add(name);
              }
            }
          } catch (DirectoryIteratorException e) {
            throw e.getCause();
          }
          return names;
        });
  }

  FoldedNames foldedNames(PathHandle root) {
    return new FoldedNames(this, root::exists, /* checksParents= */ true);
  }

  @Override
  public Entry stat(String name) throws DriverException {
    return call(
        name,
        root -> {
          try (var parent = root.openParent(name)) {
            var entry =
                LocalDirectoryLister.readEntry(
                    parent, parent.entry(name), name.isEmpty(), supportsTags());
            foldedNames(root).requireExact(name);
            return entry;
          }
        });
  }

  @Override
  public @Nullable PlainFile findPlainFile(String name, int maxContentBytes)
      throws DriverException {
    return this.<@Nullable PlainFile>call(
        name, root -> new PlainFileFinder(supportsTags(), maxContentBytes).find(root, name));
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return callInDirectory(
        directory,
        handle -> LocalDirectoryLister.listPage(directory, handle, after, limit, supportsTags()));
  }

  @Override
  public Listing readListing(String directory, String after, int limit) throws DriverException {
    return callInDirectory(
        directory,
        handle -> new LocalDirectoryLister.NameListing(this, directory, handle, after, limit));
  }

  @Override
  public @Nullable String readLink(String name) throws DriverException {
    return this.<@Nullable String>call(
        name,
        handle -> {
          Path target;
          try (var parent = handle.openParent(name)) {
            target = Files.readSymbolicLink(parent.entry(name));
          } catch (NotLinkException | NoSuchFileException | NotDirectoryException _) {
            return null;
          }
          boolean belowRoot = target.startsWith(root) && target.equals(target.normalize());
          var directory = root.resolve(PathValidator.parent(name));
          return (belowRoot ? directory.relativize(target) : target).toString();
        });
  }

  /// Returns whether inode number and ctime reliably indicate changes.
  boolean supportsTags() {
    return hasChangeTimes;
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    run(directory, root -> createDirectory(root, directory, DIRECTORY_MODE));
  }

  @Override
  public void createPrivateDirectory(String directory) throws DriverException {
    run(directory, root -> createDirectory(root, directory, PRIVATE_DIRECTORY_MODE));
  }

  private void createDirectory(PathHandle root, String directory, int mode)
      throws IOException, DriverException {
    try (var parent = root.openParent(directory)) {
      parent.createDirectory(directory, mode & ~deniedModeBits);
    }
    foldedNames(root).requireNoConflict(directory);
  }

  private PathHandle openOrCreateParent(PathHandle root, String name)
      throws IOException, DriverException {
    try {
      return root.openParent(name);
    } catch (NoSuchFileException _) {
      createDirectory(root, PathValidator.parent(name), DIRECTORY_MODE);
      return root.openParent(name);
    }
  }

  @Override
  public void removeDirectory(String directory) throws DriverException {
    run(directory, root -> delete(root, directory));
  }

  private static void delete(PathHandle root, String name) throws IOException {
    try (var parent = root.openParent(name)) {
      Files.delete(parent.entry(name));
    }
  }

  @Override
  public WriteHandle createNew(String name, long sizeBytes) throws DriverException {
    return createFile(
        name,
        FILE_MODE,
        (parent, channel) -> {
          var buffered = new LocalFile.SequentialWriter(name, channel, files);
          if (sizeBytes < 0 || this instanceof MountedDriver) {
            return buffered;
          }
          if (sizeBytes < DirectIoWriter.MIN_FILE_BYTES || !supportsDirectIo()) {
            return new ContiguousFileWriter(buffered, this, name, sizeBytes, reservedBytes);
          }
          try (var created = parent.openCreated(name)) {
            var direct = DirectIoWriter.open(buffered, created.path(), sizeBytes);
            var file = new ContiguousFileWriter(direct, this, name, sizeBytes, reservedBytes);
            file.preallocateIfSmall(created);
            return file;
          }
        });
  }

  @Override
  public ReplaceHandle createReplacing(String name, long sizeBytes) throws DriverException {
    return createAssembler(name, null, FILE_MODE);
  }

  @Override
  public ReplaceHandle createPrivateReplacing(String name, long sizeBytes) throws DriverException {
    return createAssembler(name, null, PRIVATE_FILE_MODE);
  }

  @Override
  public UserFileAttributes readAttributes(String name) throws DriverException {
    return callOnFile(name, this::attributesOf);
  }

  private UserFileAttributes attributesOf(PathHandle file) throws IOException {
    var attributes = LocalFileAttributes.read(file);
    return mayHideAcl(file) ? attributes.withPossibleAcl() : attributes;
  }

  /// Returns whether the file is on sshfs, which shows no more than SFTP does.
  boolean mayHideAcl(PathHandle file) throws IOException {
    // Most file systems are ruled out here, without reading the mount table.
    if (ExtendedAttributes.isSupported(file.path())) {
      return false;
    }
    var holder = MountTable.findHolder(Files.readSymbolicLink(file.path()), MountTable.entries());
    return holder != null && holder.mount().type().equals("fuse.sshfs");
  }

  @Override
  public List<UserFileAttributes> readRootAncestors() throws DriverException {
    return call(
        "",
        handle -> {
          var ancestors = new ArrayList<UserFileAttributes>();
          var path = Files.readSymbolicLink(handle.path()).getParent();
          for (; path != null; path = path.getParent()) {
            try (var ancestor = PathHandle.openRoot(path)) {
              ancestors.add(attributesOf(ancestor));
            }
          }
          return ancestors;
        });
  }

  /// Leaves a file with several names unchanged, because one of them may be outside the root.
  @Override
  public void writeAttributes(String name, UserFileAttributes attributes) throws DriverException {
    callOnFile(
        name,
        file -> {
          if (!file.hasOtherNames()) {
            // Another user may have swapped a new directory for a file.
            LocalFileAttributes.write(
                file,
                file.attributes().isDirectory() ? attributes : attributes.withoutPrivileges(),
                mayHideAcl(file));
          }
          return true;
        });
  }

  @Override
  public RangeCopySupport rangeCopySupport() throws DriverException {
    return LocalFileAssembler.RANGE_COPY;
  }

  @Override
  public AssembleHandle createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    return createAssembler(name, base, PRIVATE_FILE_MODE);
  }

  private AssembleHandle createAssembler(String name, @Nullable String base, int mode)
      throws DriverException {
    run(name, root -> foldedNames(root).requireNoConflict(name));
    var baseChannel = base == null ? null : openChannel(base, READ);
    try {
      var tempName = TempFileNames.newSibling(name);
      var temp =
          createFile(
              tempName,
              mode,
              (parent, channel) -> {
                try (var file = parent.openCreated(tempName)) {
                  return new LocalFileAssembler.TempFile(
                      tempName, channel, file.attributes().fileKey());
                }
              });
      return new LocalFileAssembler(this, name, temp, baseChannel, files);
    } catch (DriverException e) {
      if (baseChannel != null) {
        files.close(name, baseChannel);
      }
      throw e;
    }
  }

  @Override
  public boolean canOverwriteLinked(String name) throws DriverException {
    return call(name, root -> LinkedFileWriter.canOverwrite(root, name));
  }

  @Override
  public void overwrite(String name, Entry expected, long position, ByteBuffer bytes)
      throws DriverException {
    run(name, root -> LinkedFileWriter.overwrite(root, name, expected, position, bytes));
  }

  @Override
  public void restoreModifiedTime(String name, Instant modified) throws DriverException {
    callOnFile(name, file -> Files.setLastModifiedTime(file.path(), FileTime.from(modified)));
    flushFile(name);
  }

  /// Local file systems use the kernel's coarse clock, which advances once per tick.
  @Override
  public Duration timestampGranularity() {
    return hasChangeTimes ? Duration.ofMillis(50) : StorageDriver.super.timestampGranularity();
  }

  private FileChannel openChannel(String name, OpenOption... options) throws DriverException {
    return callOnFile(name, file -> files.add(name, FileChannel.open(file.path(), options)));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Override
  public AppendHandle createAppending(String name) throws DriverException {
    return createFile(
        name, FILE_MODE, (_, channel) -> new LocalFile.PositionalWriter(name, channel, files));
  }

  private interface WriterFactory<T> {
    T create(PathHandle parent, FileChannel channel) throws IOException, DriverException;
  }

  private <T> T createFile(String name, int mode, WriterFactory<T> factory) throws DriverException {
    return call(
        name,
        root -> {
          try (var parent = openOrCreateParent(root, name)) {
            var channel = files.add(name, parent.createFile(name, mode & ~deniedModeBits));
            try {
              return factory.create(parent, channel);
            } catch (IOException | DriverException e) {
              files.close(name, channel);
              Files.deleteIfExists(parent.entry(name));
              throw e;
            }
          }
        });
  }

  @Override
  public ReadHandle openRead(String name) throws DriverException {
    return new LocalFile.Reader(name, openChannel(name, READ), files);
  }

  @Override
  public @Nullable CachedFile openCached(String name) {
    return pageCache.open(name);
  }

  @Override
  public ReadHandle openUncached(String name) throws DriverException {
    DirectIoReader direct = null;
    if (supportsDirectIo()) {
      direct =
          this.<@Nullable DirectIoReader>callOnFile(
              name, file -> DirectIoReader.open(name, file.path(), files));
    }
    return direct != null ? direct : openRead(name);
  }

  boolean supportsDirectIo() {
    long blockBytes = statVfs.blockBytes(root);
    return blockBytes > 0 && DirectIoReader.ALIGNMENT % blockBytes == 0;
  }

  @Override
  public boolean canLocate() {
    return true;
  }

  @Override
  public Map<String, FilePosition> locate(String directory, List<String> fileNames)
      throws DriverException {
    return callInDirectory(directory, handle -> LocalDirectoryLister.locate(handle, fileNames));
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return callOnFile(name, file -> file.attributes().size());
  }

  @Override
  public void flushFile(String name) throws DriverException {
    run(
        name,
        root -> {
          try (var file = root.open(name)) {
            force(file.path());
          }
        });
  }

  @Override
  public void flushDirectory(String directory) throws DriverException {
    run(
        directory,
        root -> {
          try (var handle = root.openDirectory(directory)) {
            force(handle.path());
          }
        });
  }

  @Override
  public void createSmall(String name, byte[] content) throws DriverException {
    try (var file = createNew(name)) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
    flushDirectory(PathValidator.parent(name));
  }

  @Override
  public void rewriteSmall(String name, byte[] content) throws DriverException {
    try (var file =
        new LocalFile.SequentialWriter(name, openChannel(name, WRITE, TRUNCATE_EXISTING), files)) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
    flushDirectory(PathValidator.parent(name));
  }

  @Override
  public void remove(String name) throws DriverException {
    requireUsable(name);
    discard(name);
  }

  /// Like [#remove], but also works after the driver was closed.
  final void discard(String name) throws DriverException {
    try {
      callInRoot(
          name,
          true,
          root -> {
            delete(root, name);
            return true;
          });
    } catch (DriverException e) {
      if (!(e.getCause() instanceof NoSuchFileException)) {
        throw e;
      }
    }
  }

  @Override
  public void move(String from, String to) throws DriverException {
    PathValidator.validate(to);
    run(
        from,
        root -> {
          if (root.exists(to)) {
            throw new FileAlreadyExistsException(to);
          }
          try (var source = root.openParent(from);
              var target =
                  Files.exists(source.entry(from), NOFOLLOW_LINKS)
                      ? openOrCreateParent(root, to)
                      : root.openParent(to)) {
            // ATOMIC_MOVE fails instead of copying if the target is on another file system.
            Files.move(source.entry(from), target.entry(to), ATOMIC_MOVE);
          }
        });
  }

  @Override
  public void moveIntoExisting(String from, String to) throws DriverException {
    PathValidator.validate(to);
    run(
        from,
        root -> {
          try (var source = root.openParent(from);
              var target = root.openParent(to)) {
            Files.move(source.entry(from), target.entry(to), ATOMIC_MOVE);
          }
        });
  }

  @Override
  public Space space() throws DriverException {
    return callOnAnyRoot(handle -> {
      var directory = handle.path().toFile();
      return new Space(
          directory.getTotalSpace(), directory.getUsableSpace(), statVfs.freeInodes(handle.path()));
    });
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return test(directory, Files::isWritable);
  }

  @Override
  public boolean isOpenForWriting(String name) throws DriverException {
    return test(name, OpenWriterDetector::isOpenForWriting);
  }

  @Override
  public Handle lockShared(String name) throws DriverException {
    var lock = files.add(name, callOnFile(name, file -> SharedFileLock.acquire(file.path())));
    return () -> files.close(name, lock);
  }

  /// Returns whether any process holds a lock from [#lockShared] on the file.
  public boolean isLocked(String name) throws DriverException {
    return callOnFile(name, file -> SharedFileLock.isHeld(file.path()));
  }

  /// Returns false for a file that is missing or inaccessible.
  private boolean test(String name, Predicate<Path> condition) throws DriverException {
    try {
      return callOnFile(name, file -> condition.test(file.path()));
    } catch (DriverException e) {
      if (e.isNotFound() || DirectoryWalker.isPathSpecific(e.error())) {
        return false;
      }
      throw e;
    }
  }

  @Override
  public @Nullable WatchHandle watch(String directory, Consumer<Change> listener)
      throws DriverException {
    return callIo(
        directory,
        () -> files.add(directory, LocalDirectoryWatcher.start(this, directory, listener, files)));
  }

  @Override
  public void close() {
    files.closeAll();
  }

  private void run(String name, HandleAction action) throws DriverException {
    call(
        name,
        root -> {
          action.run(root);
          return true;
        });
  }

  final <T extends @Nullable Object> T callOnFile(String name, HandleFunction<T> operation)
      throws DriverException {
    return call(
        name,
        root -> {
          try (var file = root.open(name)) {
            return operation.apply(file);
          }
        });
  }

  final <T> T callInDirectory(String directory, HandleFunction<T> operation)
      throws DriverException {
    return call(
        directory,
        root -> {
          try (var handle = root.openDirectory(directory)) {
            return operation.apply(handle);
          }
        });
  }

  /// Passes the root to an operation on `name`.
  final <T extends @Nullable Object> T call(String name, HandleFunction<T> operation)
      throws DriverException {
    requireUsable(name);
    return callInRoot(name, true, operation);
  }

  /// Passes the root to an operation that describes it, even if it is not the expected one.
  private <T> T callOnAnyRoot(HandleFunction<T> operation) throws DriverException {
    requireUsable("");
    try {
      return callInRoot("", false, operation);
    } catch (DriverException e) {
      if (e.getCause() instanceof NotDirectoryException && Files.exists(root)) {
        throw new DriverException(new DriverError.Io("", "not a directory"), e);
      }
      throw e;
    }
  }

  private void requireUsable(String name) throws DriverException {
    files.requireOpen(name);
    PathValidator.validate(name);
    requireMounted(name);
  }

  /// If another NFS client has replaced a file or directory, the kernel repeats the lookup of a
  /// path, but cannot do so for a handle. The operation is therefore repeated once here.
  private <T extends @Nullable Object> T callInRoot(
      String name, boolean requireExpected, HandleFunction<T> operation) throws DriverException {
    for (boolean retried = false; ; retried = true) {
      try (var handle = PathHandle.openRoot(root)) {
        if (!isExpectedRoot(handle) && requireExpected) {
          throw new DriverException(
              new DriverError.Disconnected(
                  "", "the root is a different directory than the registered one"));
        }
        return operation.apply(handle);
      } catch (IOException e) {
        if (retried || !ErrnoMapper.isStaleLookup(e)) {
          throw ErrnoMapper.toException(name, e);
        }
      } catch (InvalidPathException e) {
        throw new DriverException(
            new DriverError.InvalidName(name, "the file system cannot represent it"), e);
      }
    }
  }

  /// Fails if the [RootCheck] objects to the directory.
  private boolean isExpectedRoot(PathHandle handle) throws IOException, DriverException {
    var expected = expectation;
    var key = handle.attributes().fileKey();
    if (key.equals(expected.accepted().get())) {
      return true;
    }
    var realPath = Files.readSymbolicLink(handle.path());
    if (rootCheck != null && !Files.isSameFile(realPath, handle.path())) {
      // It has just moved or is in another mount namespace, so its path cannot be judged.
      throw new DriverException(
          new DriverError.Disconnected("", "the root is not the directory at " + realPath));
    }
    requireAllowed(realPath);
    if (expected.identity() != null
        && !expected.identity().equals(identityKey(identityOf(handle)))) {
      return false;
    }
    var holder = MountTable.findHolder(realPath, MountTable.entries());
    onXfs = holder != null && holder.mount().type().equals("xfs");
    hasChangeTimes = holder == null || !WITHOUT_CHANGE_TIME.contains(holder.mount().type());
    realRoot = realPath;
    expected.accepted().set(key);
    return true;
  }

  void requireAllowed(Path realPath) throws IOException, DriverException {
    var check = rootCheck;
    var problem = check == null ? null : check.findProblem(realPath);
    if (problem != null) {
      throw new DriverException(new DriverError.Misconfigured("", problem));
    }
  }

  /// On Linux a directory can be opened for reading and fsynced like a file.
  private static void force(Path path) throws IOException {
    try (var channel = FileChannel.open(path, READ)) {
      channel.force(true);
    }
  }
}
