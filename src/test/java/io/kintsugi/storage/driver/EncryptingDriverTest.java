package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.FileCipher;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.driver.local.LocalDriver;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EncryptingDriverTest {
  private static final String MARK = "strictly private";
  private static final String SHARD =
      StoragePaths.shardPath(new WriteId(1, 2), 0, new WriteId(1, 3));
  private static final String JOURNAL = new JournalFileName(1, 1, false).path();

  @TempDir private Path root;
  private StorageDriver driver;

  @BeforeEach
  void open() throws Exception {
    driver =
        new EncryptingDriver(new LocalDriver(root), KeyRing.of(ClusterKey.parse("5a".repeat(32))));
    driver.createDirectory(StoragePaths.OBJECTS);
  }

  @AfterEach
  void close() {
    driver.close();
  }

  private static byte[] text(int length) {
    return Arrays.copyOf(MARK.repeat(length / MARK.length() + 1).getBytes(ISO_8859_1), length);
  }

  private void write(String name, byte[] content, Random random) throws DriverException {
    try (var file = driver.createNew(name, content.length)) {
      for (int done = 0, length; done < content.length; done += length) {
        length =
            Math.min(content.length - done, random.nextInt(random.nextBoolean() ? 40 : 400_000));
        file.write(ByteBuffer.wrap(content, done, length).asReadOnlyBuffer());
      }
      file.flush();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {4_096, 4_097, 8_207, 1_000_003})
  void anyRangeOfAShardReadsBackAndTheFileKeepsItsSize(int size) throws Exception {
    var random = new Random(size);
    var content = text(size);
    write(SHARD, content, random);

    assertThat(Files.readString(root.resolve(SHARD), ISO_8859_1))
        .hasSize(size)
        .doesNotContain(MARK);
    try (var file = driver.openRead(SHARD)) {
      for (int i = 0, from = 0; i < 200; i++) {
        int unit = random.nextBoolean() ? 16 : 1;
        from = from >= size || random.nextBoolean() ? random.nextInt(size) / unit * unit : from;
        var bytes = new byte[2 * unit * random.nextInt(6_000 / unit)];
        int half = bytes.length / 2;
        long read =
            random.nextBoolean()
                ? file.read(ByteBuffer.wrap(bytes), from)
                : file.read(
                    List.of(ByteBuffer.wrap(bytes, 0, half), ByteBuffer.wrap(bytes, half, half)),
                    from);
        int to = Math.min(size, from + bytes.length);
        assertThat(Arrays.copyOf(bytes, (int) read))
            .isEqualTo(Arrays.copyOfRange(content, from, to));
        from = to;
      }
    }
  }

  @Test
  void equalContentLooksDifferentInEveryFileAndBlock() throws Exception {
    var other = StoragePaths.shardPath(new WriteId(1, 2), 1, new WriteId(1, 3));
    var blocks = new HashSet<String>();
    for (var name : List.of(SHARD, other)) {
      write(name, text(16 * 1_000), new Random(1));
      var stored = Files.readString(root.resolve(name), ISO_8859_1);
      IntStream.range(0, 1_000).forEach(i -> blocks.add(stored.substring(16 * i, 16 * i + 16)));
    }

    assertThat(blocks).hasSize(2_000);
  }

  @Test
  void consecutiveRangesFetchNoBlockTwice() {
    var cipher =
        Objects.requireNonNull(
            FileCipher.forFile(KeyRing.of(ClusterKey.parse("5a".repeat(32))), SHARD));
    var fetched = new ArrayList<String>();
    FileCipher.Source<RuntimeException> source =
        (target, position) -> {
          int length = target.remaining();
          fetched.add(position + "+" + length);
          target.position(target.limit());
          return length;
        };

    cipher.read(source, ByteBuffer.allocate(100), 4_096);
    cipher.read(source, ByteBuffer.allocate(50), 4_196);

    assertThat(fetched).containsExactly("4096+112", "4208+48");
  }

  @Test
  void unwrittenPartOfAJournalFileReadsAsZeros() throws Exception {
    try (var file = driver.createAppending(JOURNAL)) {
      file.write(ByteBuffer.wrap(text(32)), 0);
      file.write(ByteBuffer.wrap(text(32)), 64);
    }

    var expected = ByteBuffer.allocate(96).put(text(32)).put(64, text(32));
    assertThat(driver.readSmall(JOURNAL, 1_000)).isEqualTo(expected.array());
  }

  @Test
  void membershipFileIsEncryptedAndEmptyOnceChanged() throws Exception {
    var file = root.resolve(JournalFileName.MEMBERSHIP_PATH);
    driver.createSmall(JournalFileName.MEMBERSHIP_PATH, text(100));

    assertThat(file).content().doesNotContain(MARK);
    assertThat(driver.readSmall(JournalFileName.MEMBERSHIP_PATH, 1_000)).isEqualTo(text(100));
    Files.writeString(file, Files.readString(file).substring(0, 100));
    assertThat(driver.readSmall(JournalFileName.MEMBERSHIP_PATH, 1_000)).isEmpty();
  }

  @Test
  void refusesWhatWouldBeStoredInTheClear() throws Exception {
    assertThatThrownBy(() -> driver.createNew("notes.txt")).hasMessageContaining("no key");
    assertThatThrownBy(() -> driver.createSmall("notes.txt", text(16)))
        .hasMessageContaining("no key");
    assertThatThrownBy(() -> write(JOURNAL, text(20), new Random(1)))
        .hasMessageContaining("part of a block");
    assertThat(root.resolve(JOURNAL)).hasSize(16);
  }
}
