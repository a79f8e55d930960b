package io.kintsugi.driver.local;

import static io.kintsugi.driver.support.ErrnoMapper.attempt;
import static io.kintsugi.driver.support.ErrnoMapper.perform;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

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
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a directory on a local file system.
public sealed class LocalDriver implements StorageDriver permits MountedDriver {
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
  void requirePresent(String name) throws DriverException {}

  @Override
  public Identity identity() throws DriverException {
    return attempt("", () -> new Identity(key(FileSystemIdentity.of(resolve(""), statVfs))));
  }

  String key(FileSystemIdentity found) throws IOException {
    return found.key();
  }

  @Override
  public boolean wasToldAs(String key) throws DriverException {
    return attempt("", () -> FileSystemIdentity.of(resolve(""), statVfs).deviceKey().equals(key));
  }

  @Override
  public void createRoot() throws DriverException {
    perform(
        "",
        () -> {
          var made = new ArrayList<Path>();
          for (var at = resolve(""); at != null && Files.notExists(at); at = at.getParent()) {
            made.add(at);
          }
          Files.createDirectories(root);
          for (var directory : made) {
            force(directory.getParent());
          }
        });
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    return attempt(
        directory,
        () -> {
          var names = new ArrayList<String>();
          try (var entries = Files.newDirectoryStream(resolve(directory))) {
            for (var entry : entries) {
              names.add(LocalFileNameCodec.of(entry));
            }
          } catch (DirectoryIteratorException e) {
            throw e.getCause();
          }
          return names;
        });
  }

  @Override
  public Entry stat(String name) throws DriverException {
    return attempt(
        name,
        () -> {
          var entry = LocalDirectoryLister.entry(resolve(name), name.isEmpty(), tellsTags());
          CaseInsensitiveNames.requireListed(root, name);
          return entry;
        });
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return attempt(
        directory,
        () -> LocalDirectoryLister.page(directory, resolve(directory), after, limit, tellsTags()));
  }

  /// Returns whether inode number and ctime reliably indicate changes.
  boolean tellsTags() {
    return true;
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    perform(directory, () -> createDirectory(resolve(directory)));
  }

  @Override
  public void removeDirectory(String directory) throws DriverException {
    perform(directory, () -> Files.delete(resolve(directory)));
  }

  private static void createDirectory(Path directory) throws IOException {
    try {
      Files.createDirectory(directory);
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory)) {
        throw e;
      }
    }
  }

  @Override
  public Writing createNew(String name, long sizeBytes) throws DriverException {
    return new LocalFile.Sequential(name, createFile(name), files);
  }

  @Override
  public Publishing createReplacing(String name, long sizeBytes) throws DriverException {
    var target = resolve(name);
    perform(name, () -> CaseInsensitiveNames.requireDistinct(root, name));
    var passing = TempFileNames.beside(name);
    var file = createFile(passing);
    LocalFilePermissions.take(target, resolve(passing));
    return new LocalFile.Replacing(name, file, files, resolve(passing), target);
  }

  @Override
  public Copying copying() throws DriverException {
    return LocalFileAssembler.COPYING;
  }

  @Override
  public Assembling createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    perform(name, () -> CaseInsensitiveNames.requireDistinct(root, name));
    var old = base == null ? null : openChannel(base);
    try {
      var passing = TempFileNames.beside(name);
      var paths = new LocalFileAssembler.Beside(resolve(passing), resolve(name));
      var file = createFile(passing);
      if (!LocalFilePermissions.take(paths.target(), paths.passing()) && base != null) {
        LocalFilePermissions.take(resolve(base), paths.passing());
      }
      return new LocalFileAssembler(this, name, paths, file, old, files);
    } catch (DriverException e) {
      if (old != null) {
        files.close(name, old);
      }
      throw e;
    }
  }

  /// Local file systems use the kernel's coarse clock, which advances once per tick.
  @Override
  public Duration timeGrain() {
    return Duration.ofMillis(50);
  }

  private FileChannel openChannel(String name) throws DriverException {
    return attempt(name, () -> files.add(name, FileChannel.open(resolve(name), READ)));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Override
  public Appending createAppending(String name) throws DriverException {
    return new LocalFile.Random(name, createFile(name), files);
  }

  private FileChannel createFile(String name) throws DriverException {
    return attempt(
        name,
        () -> {
          var path = resolve(name);
          try {
            return files.add(name, FileChannel.open(path, CREATE_NEW, WRITE));
          } catch (NoSuchFileException e) {
            var directory = path.getParent();
            if (directory == null || directory.equals(root)) {
              throw e;
            }
            createDirectory(directory);
            return files.add(name, FileChannel.open(path, CREATE_NEW, WRITE));
          }
        });
  }

  @Override
  public Reading openRead(String name) throws DriverException {
    return attempt(
        name,
        () ->
            new LocalFile.Reader(
                name, files.add(name, FileChannel.open(resolve(name), READ)), files));
  }

  @Override
  public Reading openUncached(String name) throws DriverException {
    var path = resolve(name);
    DirectIoReader direct = null;
    if (readsPastCache()) {
      direct =
          ErrnoMapper.<@Nullable DirectIoReader>attempt(
              name, () -> DirectIoReader.open(name, path, files));
    }
    return direct != null ? direct : openRead(name);
  }

  private boolean readsPastCache() {
    long blockBytes = statVfs.blockBytes(root);
    return blockBytes > 0 && DirectIoReader.ALIGNMENT % blockBytes == 0;
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return attempt(name, () -> Files.size(resolve(name)));
  }

  @Override
  public void flushFile(String name) throws DriverException {
    perform(name, () -> force(resolve(name)));
  }

  @Override
  public void flushDirectory(String directory) throws DriverException {
    perform(directory, () -> force(resolve(directory)));
  }

  @Override
  public byte[] readSmall(String name, int maxBytes) throws DriverException {
    try (var file = openRead(name)) {
      var content = ByteBuffer.allocate(maxBytes);
      file.read(content, 0);
      var bytes = new byte[content.position()];
      content.flip().get(bytes);
      return bytes;
    }
  }

  @Override
  public void createSmall(String name, byte[] content) throws DriverException {
    try (var file = createNew(name)) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
    flushParent(name);
  }

  @Override
  public void rewriteSmall(String name, byte[] content) throws DriverException {
    try (var file =
        attempt(
            name,
            () ->
                new LocalFile.Sequential(
                    name,
                    files.add(name, FileChannel.open(resolve(name), WRITE, TRUNCATE_EXISTING)),
                    files))) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
    flushParent(name);
  }

  @Override
  public void remove(String name) throws DriverException {
    perform(name, () -> Files.deleteIfExists(resolve(name)));
  }

  @Override
  public void move(String from, String to) throws DriverException {
    perform(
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

  private void flushParent(String name) throws DriverException {
    flushDirectory(name.contains("/") ? name.substring(0, name.lastIndexOf('/')) : "");
  }

  @Override
  public Space space() throws DriverException {
    return attempt(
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
    return attempt(directory, () -> Files.isWritable(resolve(directory)));
  }

  @Override
  public boolean isOpenForWriting(String name) throws DriverException {
    return OpenWriterDetector.isOpenForWriting(resolve(name));
  }

  @Override
  public @Nullable Watching watch(String directory, Consumer<Change> listener)
      throws DriverException {
    var path = resolve(directory);
    return attempt(
        directory,
        () -> files.add(directory, LocalDirectoryWatcher.begin(path, directory, listener, files)));
  }

  @Override
  public void close() {
    files.closeAll();
  }

  private Path resolve(String name) throws DriverException {
    files.requireOpen(name);
    PathValidator.require(name);
    requirePresent(name);
    try {
      return name.isEmpty() ? root : LocalFileNameCodec.find(root, name);
    } catch (InvalidPathException e) {
      throw new DriverException(
          new DriverError.Unsayable(name, "the file system cannot represent it"), e);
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
