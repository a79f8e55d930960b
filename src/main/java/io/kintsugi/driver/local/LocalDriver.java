package io.kintsugi.driver.local;

import static io.kintsugi.driver.support.ErrnoMapper.callIo;
import static io.kintsugi.driver.support.ErrnoMapper.runIo;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileNames;
import io.kintsugi.driver.support.ErrnoMapper;
import io.kintsugi.driver.support.OpenFileRegistry;
import io.kintsugi.driver.support.PathValidator;
import io.kintsugi.driver.watch.LocalDirectoryWatcher;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a directory on a local file system.
public sealed class LocalDriver implements StorageDriver permits MountedDriver {
  private static final FileAttribute<?> PRIVATE_FILE =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
  private static final FileAttribute<?> PRIVATE_DIRECTORY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  private final Path root;
  private final StatVfs statVfs = new StatVfs();
  private final OpenFileRegistry files = new OpenFileRegistry();

  public LocalDriver(Path root) {
    this.root = root.toAbsolutePath().normalize();
  }

  final Path root() {
    return root;
  }

  /// Hook that runs before every path access.
  void requireMounted(String name) throws DriverException {}

  @Override
  public Identity identity() throws DriverException {
    return callIo("", () -> new Identity(identityKey(FileSystemIdentity.of(resolve(""), statVfs))));
  }

  @Override
  public String device() throws DriverException {
    return callIo("", () -> BlockDevices.nameOf(resolve("")));
  }

  String identityKey(FileSystemIdentity identity) throws IOException {
    return identity.key();
  }

  @Override
  public boolean matchesLegacyIdentity(String key) throws DriverException {
    return callIo("", () -> FileSystemIdentity.of(resolve(""), statVfs).deviceKey().equals(key));
  }

  @Override
  public void createRoot() throws DriverException {
    runIo(
        "",
        () -> {
          var created = new ArrayList<Path>();
          for (var ancestor = resolve("");
              ancestor != null && Files.notExists(ancestor);
              ancestor = ancestor.getParent()) {
            created.add(ancestor);
          }
          Files.createDirectories(root);
          for (var directory : created) {
            force(directory.getParent());
          }
        });
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    return callIo(
        directory,
        () -> {
          var names = new ArrayList<String>();
          try (var entries = Files.newDirectoryStream(resolve(directory))) {
            for (var entry : entries) {
              names.add(LocalFileNameCodec.fileName(entry));
            }
          } catch (DirectoryIteratorException e) {
            throw e.getCause();
          }
          return names;
        });
  }

  @Override
  public Entry stat(String name) throws DriverException {
    return callIo(
        name,
        () -> {
          var entry = LocalDirectoryLister.readEntry(resolve(name), name.isEmpty(), supportsTags());
          CaseInsensitiveNames.requireExactCase(root, name);
          return entry;
        });
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return callIo(
        directory,
        () ->
            LocalDirectoryLister.listPage(
                directory, resolve(directory), after, limit, supportsTags()));
  }

  @Override
  public Listing readListing(String directory, String after, int limit) throws DriverException {
    return callIo(
        directory,
        () ->
            LocalDirectoryLister.readListing(
                directory, resolve(directory), after, limit, supportsTags()));
  }

  @Override
  public @Nullable String readLink(String name) throws DriverException {
    var path = resolve(name);
    if (!Files.isSymbolicLink(path)) {
      return null;
    }
    var target = callIo(name, () -> Files.readSymbolicLink(path));
    boolean belowRoot = target.startsWith(root) && target.equals(target.normalize());
    return (belowRoot ? Objects.requireNonNull(path.getParent()).relativize(target) : target)
        .toString();
  }

  /// Returns whether inode number and ctime reliably indicate changes.
  boolean supportsTags() {
    return true;
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    runIo(directory, () -> createDirectory(resolve(directory)));
  }

  @Override
  public void removeDirectory(String directory) throws DriverException {
    runIo(directory, () -> Files.delete(resolve(directory)));
  }

  private static void createDirectory(Path directory, FileAttribute<?>... permissions)
      throws IOException {
    try {
      Files.createDirectory(directory, permissions);
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory)) {
        throw e;
      }
    }
  }

  @Override
  public WriteHandle createNew(String name, long sizeBytes) throws DriverException {
    var path = resolve(name);
    var buffered = new LocalFile.SequentialWriter(name, createFile(name), files);
    return sizeBytes >= DirectIoWriter.CHUNK_BYTES && supportsDirectIo()
        ? DirectIoWriter.open(buffered, path)
        : buffered;
  }

  @Override
  public ReplaceHandle createReplacing(String name, long sizeBytes) throws DriverException {
    return createAssembler(name, null);
  }

  @Override
  public ReplaceHandle createPrivateReplacing(String name, long sizeBytes) throws DriverException {
    return createAssembler(name, null, PRIVATE_FILE);
  }

  @Override
  public void createPrivateDirectory(String directory) throws DriverException {
    runIo(directory, () -> createDirectory(resolve(directory), PRIVATE_DIRECTORY));
  }

  @Override
  public UserFileAttributes readAttributes(String name) throws DriverException {
    return callIo(name, () -> LocalFileAttributes.read(resolve(name)));
  }

  @Override
  public void writeAttributes(String name, UserFileAttributes attributes) throws DriverException {
    LocalFileAttributes.write(resolve(name), attributes);
  }

  @Override
  public RangeCopySupport rangeCopySupport() throws DriverException {
    return LocalFileAssembler.RANGE_COPY;
  }

  @Override
  public AssembleHandle createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    return createAssembler(name, base, PRIVATE_FILE);
  }

  private AssembleHandle createAssembler(
      String name, @Nullable String base, FileAttribute<?>... permissions) throws DriverException {
    var target = resolve(name);
    runIo(name, () -> CaseInsensitiveNames.requireNoConflict(root, name));
    var baseChannel = base == null ? null : openChannel(base);
    try {
      var tempName = TempFileNames.newSibling(name);
      var paths = new LocalFileAssembler.StagingPaths(resolve(tempName), target);
      var file = createFile(tempName, permissions);
      return new LocalFileAssembler(this, name, paths, file, baseChannel, files);
    } catch (DriverException e) {
      if (baseChannel != null) {
        files.close(name, baseChannel);
      }
      throw e;
    }
  }

  /// Local file systems use the kernel's coarse clock, which advances once per tick.
  @Override
  public Duration timestampGranularity() {
    return Duration.ofMillis(50);
  }

  private FileChannel openChannel(String name) throws DriverException {
    return callIo(name, () -> files.add(name, FileChannel.open(resolve(name), READ)));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Override
  public AppendHandle createAppending(String name) throws DriverException {
    return new LocalFile.PositionalWriter(name, createFile(name), files);
  }

  private FileChannel createFile(String name, FileAttribute<?>... permissions)
      throws DriverException {
    return callIo(
        name,
        () -> {
          var path = resolve(name);
          try {
            return files.add(name, FileChannel.open(path, Set.of(CREATE_NEW, WRITE), permissions));
          } catch (NoSuchFileException e) {
            var directory = path.getParent();
            if (directory == null || directory.equals(root)) {
              throw e;
            }
            createDirectory(directory);
            return files.add(name, FileChannel.open(path, Set.of(CREATE_NEW, WRITE), permissions));
          }
        });
  }

  @Override
  public ReadHandle openRead(String name) throws DriverException {
    return callIo(
        name,
        () ->
            new LocalFile.Reader(
                name, files.add(name, FileChannel.open(resolve(name), READ)), files));
  }

  @Override
  public ReadHandle openUncached(String name) throws DriverException {
    var path = resolve(name);
    DirectIoReader direct = null;
    if (supportsDirectIo()) {
      direct =
          ErrnoMapper.<@Nullable DirectIoReader>callIo(
              name, () -> DirectIoReader.open(name, path, files));
    }
    return direct != null ? direct : openRead(name);
  }

  boolean supportsDirectIo() {
    long blockBytes = statVfs.blockBytes(root);
    return blockBytes > 0 && DirectIoReader.ALIGNMENT % blockBytes == 0;
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return callIo(name, () -> Files.size(resolve(name)));
  }

  @Override
  public void flushFile(String name) throws DriverException {
    runIo(name, () -> force(resolve(name)));
  }

  @Override
  public void flushDirectory(String directory) throws DriverException {
    runIo(directory, () -> force(resolve(directory)));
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
        callIo(
            name,
            () ->
                new LocalFile.SequentialWriter(
                    name,
                    files.add(name, FileChannel.open(resolve(name), WRITE, TRUNCATE_EXISTING)),
                    files))) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
    flushDirectory(PathValidator.parent(name));
  }

  @Override
  public void remove(String name) throws DriverException {
    runIo(name, () -> Files.deleteIfExists(resolve(name)));
  }

  @Override
  public void move(String from, String to) throws DriverException {
    runIo(
        from,
        () -> {
          var target = resolve(to);
          if (Files.exists(target, NOFOLLOW_LINKS)) {
            throw new FileAlreadyExistsException(to);
          }
          var source = resolve(from);
          var directory = target.getParent();
          if (Files.exists(source) && directory != null && !directory.equals(root)) {
            createDirectory(directory);
          }
          // ATOMIC_MOVE fails instead of copying if the target is on another file system.
          Files.move(source, target, ATOMIC_MOVE);
        });
  }

  @Override
  public Space space() throws DriverException {
    return callIo(
        "",
        () -> {
          // Avoids FileStore, which needs a mount table that a chroot may lack.
          var directory = resolve("").toRealPath().toFile();
          return new Space(
              directory.getTotalSpace(), directory.getUsableSpace(), statVfs.freeInodes(root));
        });
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return callIo(directory, () -> Files.isWritable(resolve(directory)));
  }

  @Override
  public boolean isOpenForWriting(String name) throws DriverException {
    return OpenWriterDetector.isOpenForWriting(resolve(name));
  }

  @Override
  public @Nullable WatchHandle watch(String directory, Consumer<Change> listener)
      throws DriverException {
    var path = resolve(directory);
    return callIo(
        directory,
        () -> files.add(directory, LocalDirectoryWatcher.start(path, directory, listener, files)));
  }

  @Override
  public void close() {
    files.closeAll();
  }

  private Path resolve(String name) throws DriverException {
    files.requireOpen(name);
    PathValidator.validate(name);
    requireMounted(name);
    try {
      return name.isEmpty() ? root : LocalFileNameCodec.resolve(root, name);
    } catch (InvalidPathException e) {
      throw new DriverException(
          new DriverError.InvalidName(name, "the file system cannot represent it"), e);
    }
  }

  /// On Linux a directory can be opened for reading and fsynced like a file.
  private static void force(@Nullable Path path) throws IOException {
    if (path != null) {
      try (var channel = FileChannel.open(path, READ)) {
        channel.force(true);
      }
    }
  }
}
