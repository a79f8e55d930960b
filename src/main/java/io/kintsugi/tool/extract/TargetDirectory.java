package io.kintsugi.tool.extract;

import io.kintsugi.core.format.OriginMarker;
import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The directory that an extraction writes to.
///
/// Every operation is relative to an open directory and follows no symbolic link, so neither links
/// nor the length of a path matter. Files and directories are created in a work directory and then
/// renamed to a name that is free.
final class TargetDirectory implements AutoCloseable {
  static final String WORK_DIRECTORY = ".kintsugi-extract";
  static final String TEMPORARY_PREFIX = "partial-";
  private static final String LOCK = "lock";
  private static final int MAX_OPEN_DIRECTORIES = 32;

  private final Path path;
  private final Set<Object> originKeys;
  private final SecureDirectoryStream<Path> root;
  private final SecureDirectoryStream<Path> work;
  private final FileChannel lock;

  /// The directories that were opened last, by their names. Keys come in order, so most files share
  /// them with the one before.
  private final SequencedMap<List<String>, SecureDirectoryStream<Path>> openDirectories =
      new LinkedHashMap<>();

  private long temporaryCount;

  private TargetDirectory(
      Path path,
      Set<Object> originKeys,
      SecureDirectoryStream<Path> root,
      SecureDirectoryStream<Path> work,
      FileChannel lock) {
    this.path = path;
    this.originKeys = originKeys;
    this.root = root;
    this.work = work;
    this.lock = lock;
  }

  /// Creates the directory if necessary, locks it and removes the leftovers of an earlier run.
  @SuppressWarnings("StreamResourceLeak") // The result closes the streams.
  static TargetDirectory open(Path directory, List<SourceDisk> origins) {
    var opened = new ArrayList<Closeable>();
    try {
      var originKeys = fileKeys(origins);
      var path = createOutsideOrigins(directory, origins);
      var stream = Files.newDirectoryStream(path);
      opened.add(stream);
      if (!(stream instanceof SecureDirectoryStream<Path> root)) {
        throw new IOException("this platform cannot open files relative to a directory");
      }
      if (stat(root, WORK_DIRECTORY) == null) {
        Files.createDirectory(path.resolve(WORK_DIRECTORY));
      }
      var work = enter(root, WORK_DIRECTORY, originKeys);
      opened.add(work);
      var lock = openFile(work, LOCK, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
      opened.add(lock);
      if (lock.tryLock() == null) {
        throw new IOException("another extraction is writing to it");
      }
      for (var entry : work) {
        if (entry.getFileName().toString().startsWith(TEMPORARY_PREFIX)) {
          delete(work, entry.getFileName().toString());
        }
      }
      return new TargetDirectory(path, originKeys, root, work, lock);
    } catch (IOException e) {
      opened.forEach(TargetDirectory::closeQuietly);
      throw new ExtractException(
          ExtractException.Code.BAD_TARGET,
          "Cannot extract to "
              + directory
              + ": "
              + ExtractException.describe(e)
              + ". Choose another directory.",
          e);
    }
  }

  private static Set<Object> fileKeys(List<SourceDisk> origins) throws IOException {
    var keys = new HashSet<Object>();
    for (var origin : origins) {
      keys.add(fileKey(origin.root()));
    }
    return keys;
  }

  static Path createOutsideOrigins(Path directory, List<SourceDisk> origins) throws IOException {
    var originKeys = fileKeys(origins);
    var absolute = directory.toAbsolutePath();
    var path = Objects.requireNonNull(absolute.getRoot());
    for (var name : absolute) {
      path = path.resolve(name);
      path = Files.exists(path) ? path.toRealPath() : path.normalize();
    }
    for (var parent = path; parent != null; parent = parent.getParent()) {
      if (Files.exists(parent)
          && (originKeys.contains(fileKey(parent))
              || Files.exists(parent.resolve(OriginMarker.FILE_NAME)))) {
        throw new IOException("it is within the origin " + parent);
      }
    }
    if (!Files.exists(path)) {
      Files.createDirectories(path.getParent());
      // The objects lose their access control here.
      Files.createDirectory(
          path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    if (!Files.isDirectory(path)) {
      throw new IOException("it is not a directory");
    }
    return path;
  }

  boolean isCaseInsensitive() throws IOException {
    return stat(work, LOCK.toUpperCase(Locale.ROOT)) != null;
  }

  private Path workPath(String name) {
    return path.resolve(WORK_DIRECTORY).resolve(name);
  }

  /// A new file in the work directory.
  record TemporaryFile(String name, FileChannel channel) {}

  TemporaryFile createTemporary() throws IOException {
    var name = TEMPORARY_PREFIX + temporaryCount++;
    var options = Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    return new TemporaryFile(name, (FileChannel) work.newByteChannel(toPath(name), options));
  }

  void setModified(TemporaryFile file, long millis) throws IOException {
    work.getFileAttributeView(
            toPath(file.name()), BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
        .setTimes(FileTime.fromMillis(millis), null, null);
  }

  void discard(TemporaryFile file) {
    closeQuietly(file.channel());
    try {
      work.deleteFile(toPath(file.name()));
    } catch (IOException _) {
      // The next run removes it.
    }
  }

  /// Flushes a temporary file and makes it one of the extraction's own files.
  void replaceWorkFile(TemporaryFile file, String name) throws IOException {
    file.channel().force(true);
    file.channel().close();
    work.move(toPath(file.name()), work, toPath(name));
  }

  boolean hasWorkFile(String name) throws IOException {
    return stat(work, name) != null;
  }

  FileChannel readWorkFile(String name) throws IOException {
    return openFile(work, name, StandardOpenOption.READ);
  }

  /// Returns what is at a path, or null if it is free.
  @Nullable BasicFileAttributes find(List<String> names) throws NotRestoredException {
    try {
      var parent = findParent(names, false);
      return parent == null ? null : stat(parent, names.getLast());
    } catch (IOException e) {
      throw unavailable(names, e);
    }
  }

  FileChannel read(List<String> names) throws IOException {
    var parent = findParent(names, false);
    if (parent == null) {
      throw new NoSuchFileException(names.getLast());
    }
    return openFile(parent, names.getLast(), StandardOpenOption.READ);
  }

  /// Gives a complete file its final name.
  void publish(TemporaryFile file, List<String> names) throws NotRestoredException {
    try {
      var parent = Objects.requireNonNull(findParent(names, true));
      if (stat(parent, names.getLast()) != null) {
        throw new IOException("it exists already");
      }
      work.move(toPath(file.name()), parent, toPath(names.getLast()));
    } catch (IOException e) {
      throw unavailable(names, e);
    }
  }

  /// Returns a directory that stays open until the next call, or null if it is missing and `create`
  /// is false.
  private @Nullable SecureDirectoryStream<Path> findParent(List<String> names, boolean create)
      throws IOException {
    int depth = names.size() - 1;
    while (depth > 0 && !openDirectories.containsKey(names.subList(0, depth))) {
      depth--;
    }
    var directory = openDirectories.getOrDefault(names.subList(0, depth), root);
    for (; depth < names.size() - 1; depth++) {
      var name = names.get(depth);
      if (stat(directory, name) == null) {
        if (!create) {
          return null;
        }
        work.move(createTemporaryDirectory(), directory, toPath(name));
      }
      directory = enter(directory, name, originKeys);
      openDirectories.put(List.copyOf(names.subList(0, depth + 1)), directory);
      if (openDirectories.size() > MAX_OPEN_DIRECTORIES) {
        closeQuietly(Objects.requireNonNull(openDirectories.pollFirstEntry()).getValue());
      }
    }
    return directory;
  }

  /// Java cannot create a directory relative to an open one, but it can move one there.
  private Path createTemporaryDirectory() {
    try {
      return Files.createDirectory(workPath(TEMPORARY_PREFIX + temporaryCount++)).getFileName();
    } catch (IOException e) {
      throw writeFailed(e);
    }
  }

  ExtractException writeFailed(IOException cause) {
    return new ExtractException(
        ExtractException.Code.WRITE_FAILED,
        "Cannot write to "
            + path
            + ": "
            + ExtractException.describe(cause)
            + ". If the disk is full, free some space and run the command again; it resumes.",
        cause);
  }

  private static NotRestoredException unavailable(List<String> names, IOException cause) {
    return new NotRestoredException(
        ExtractListener.Reason.PATH_UNAVAILABLE,
        "cannot create " + String.join("/", names) + ": " + ExtractException.describe(cause),
        cause);
  }

  private static SecureDirectoryStream<Path> enter(
      SecureDirectoryStream<Path> parent, String name, Set<Object> originKeys) throws IOException {
    var attributes = stat(parent, name);
    if (attributes == null || !attributes.isDirectory()) {
      throw new IOException(name + " is a file or a symbolic link");
    }
    if (originKeys.contains(attributes.fileKey())) {
      throw new IOException(name + " is an origin");
    }
    return parent.newDirectoryStream(toPath(name), LinkOption.NOFOLLOW_LINKS);
  }

  private static FileChannel openFile(
      SecureDirectoryStream<Path> parent, String name, OpenOption... options) throws IOException {
    var attributes = stat(parent, name);
    if (attributes != null && !attributes.isRegularFile()) {
      throw new IOException(name + " is not a regular file");
    }
    var all = new HashSet<>(List.of(options));
    all.add(LinkOption.NOFOLLOW_LINKS);
    return (FileChannel) parent.newByteChannel(toPath(name), all);
  }

  private static void delete(SecureDirectoryStream<Path> parent, String name) throws IOException {
    var attributes = stat(parent, name);
    if (attributes != null && attributes.isDirectory()) {
      parent.deleteDirectory(toPath(name));
    } else {
      parent.deleteFile(toPath(name));
    }
  }

  private static @Nullable BasicFileAttributes stat(SecureDirectoryStream<Path> parent, String name)
      throws IOException {
    try {
      return parent
          .getFileAttributeView(
              toPath(name), BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
          .readAttributes();
    } catch (NoSuchFileException _) {
      return null;
    }
  }

  /// Encodes a name as UTF-8. `Path.of(String)` would use the character set of the locale.
  private static Path toPath(String name) {
    if (StandardCharsets.US_ASCII.newEncoder().canEncode(name)) {
      return Path.of(name);
    }
    var bytes = HexFormat.of().withPrefix("%").formatHex(name.getBytes(StandardCharsets.UTF_8));
    return Path.of(URI.create("file:///" + bytes)).getFileName();
  }

  private static Object fileKey(Path directory) throws IOException {
    return Files.readAttributes(directory, BasicFileAttributes.class).fileKey();
  }

  static void closeQuietly(Closeable resource) {
    try {
      resource.close();
    } catch (IOException _) {
      // Whatever is kept was flushed before.
    }
  }

  @Override
  public void close() {
    openDirectories.values().forEach(TargetDirectory::closeQuietly);
    List.<Closeable>of(lock, work, root).forEach(TargetDirectory::closeQuietly);
  }
}
