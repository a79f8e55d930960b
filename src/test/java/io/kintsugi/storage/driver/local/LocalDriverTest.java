package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverConformance;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.ErrnoMapper;
import java.net.URI;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalDriverTest extends DriverConformance {
  @TempDir Path directory;

  @Override
  public StorageDriver newDriver() {
    return new LocalDriver(directory.resolve("deep/down/origin"));
  }

  @Override
  public Path localRoot() {
    return directory.resolve("deep/down/origin");
  }

  @Override
  public StorageDriver newDriverForSameRoot() {
    return newDriver();
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Test
  void recreatedRootHasNewIdentity() throws Exception {
    var path = directory.resolve("origin");
    var driver = new LocalDriver(path);
    driver.createRoot();
    var before = driver.identity();
    Files.move(path, directory.resolve("aside"));
    driver.createRoot();
    assertThat(driver.identity()).isNotEqualTo(before);
  }

  @Test
  void fileAtRootPathIsIoError() throws Exception {
    var path = Files.createFile(directory.resolve("origin"));
    assertThatThrownBy(() -> new LocalDriver(path).identity())
        .isInstanceOfSatisfying(
            DriverException.class, e -> assertThat(e.error()).isInstanceOf(DriverError.Io.class));
  }

  @Test
  void mapsStrerrorMessages() {
    assertThat(ErrnoMapper.fromMessage("x", "No space left on device"))
        .isEqualTo(new DriverError.NoSpace("x"));
    assertThat(ErrnoMapper.fromMessage("x", "Disk quota exceeded"))
        .isEqualTo(new DriverError.NoSpace("x"));
    assertThat(ErrnoMapper.fromMessage("x", "Read-only file system"))
        .isEqualTo(new DriverError.ReadOnly("x"));
    assertThat(ErrnoMapper.fromMessage("x", "Too many open files"))
        .isEqualTo(new DriverError.TooManyOpenFiles("x"));
    assertThat(ErrnoMapper.fromMessage("x", "Operation not permitted"))
        .isEqualTo(new DriverError.AccessDenied("x"));
    assertThat(ErrnoMapper.fromMessage("x", "Input/output error"))
        .isEqualTo(new DriverError.Io("x", "Input/output error"));
  }

  @Test
  void reportsFreeInodes() throws Exception {
    var driver = new LocalDriver(directory.resolve("origin"));
    driver.createRoot();
    long inodes = driver.space().freeInodes();
    assertThat(inodes == StatVfs.UNKNOWN || inodes > 0).isTrue();
  }

  @Test
  void unreadableEntryDoesNotFailListing() throws Exception {
    var path = Path.of("folder/ill");
    var entry =
        LocalDirectoryLister.readIfPresent(
            path,
            () -> {
              throw new FileSystemException("ill", null, "Input/output error");
            });
    assertThat(entry)
        .isNotNull()
        .extracting(StorageDriver.Entry::kind)
        .isEqualTo(StorageDriver.Kind.UNREADABLE);
    assertThat(
            LocalDirectoryLister.readIfPresent(
                path,
                () -> {
                  throw new NoSuchFileException("ill");
                }))
        .isNull();
    assertThatThrownBy(() ->
            LocalDirectoryLister.readIfPresent(
                path,
                () -> {
                  throw new FileSystemException("ill", null, "Stale file handle");
                }))
        .isInstanceOf(FileSystemException.class);
  }

  @Test
  @DisplayName("B2: files with non-UTF-8 names can be listed, read and moved")
  void supportsNonUtf8Names() throws Exception {
    var root = directory.resolve("origin");
    var driver = new LocalDriver(root);
    driver.createRoot();
    var latin1 = root.toUri() + "M%FCller%20%C3%A4/";
    Files.createDirectory(Path.of(URI.create(latin1)));
    Files.writeString(Path.of(URI.create(latin1 + "%E8")), "e grave");
    Files.writeString(Path.of(URI.create(latin1 + "%E9")), "e acute");
    Files.writeString(root.resolve("\uEFFC"), "a name like any other");

    var found = new DirectoryWalker(driver, "", "").next(100).entries();
    assertThat(found.stream().filter(visited -> visited.entry().kind() == StorageDriver.Kind.FILE))
        .extracting(DirectoryWalker.WalkEntry::path)
        .containsExactly("M\uEFFCller ä/\uEFE8", "M\uEFFCller ä/\uEFE9", "\uEFFC");
    assertThat(driver.readSmall("M\uEFFCller ä/\uEFE9", 10)).asString().isEqualTo("e acute");
    assertThat(driver.readSmall("\uEFFC", 30)).asString().isEqualTo("a name like any other");
    driver.move("M\uEFFCller ä/\uEFE9", "é");
    assertThat(root.resolve("é")).hasContent("e acute");
    assertFailsWith(DriverError.NotFound.class, () -> driver.stat("\uEFC3\uEFA9"));
  }
}
