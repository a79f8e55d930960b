package io.kintsugi.tool.recover;

import io.kintsugi.common.filesystem.HousekeepingNames;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.FileCipher;
import io.kintsugi.core.format.FormatMismatch;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.storage.origin.io.LocalWriterCheck;
import io.kintsugi.tool.recover.DiskSurvey.Content;
import io.kintsugi.tool.recover.DiskSurvey.Disk;
import java.io.File;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Reads a local disk's identity and signs of its use, without a database. Blocks, and never
/// writes.
final class DiskReader {
  private static final int MAX_MEMBERSHIP_BYTES = 256 * 1024;

  /// Reached only if a mount hangs.
  private static final Duration DISK_TIMEOUT = Duration.ofSeconds(30);

  private DiskReader() {}

  /// Reads the disks in parallel.
  ///
  /// @param arguments those that were named on the command line
  static DiskSurvey survey(List<Path> roots, List<Path> arguments, KeyRing keys) {
    var hung = new Content.Unusable("does not respond");
    var reads = new LinkedHashMap<Path, CompletableFuture<Content>>();
    for (var root : roots) {
      reads.put(
          root,
          CompletableFuture.supplyAsync(() -> read(root, keys), Thread.ofPlatform().daemon()::start)
              .completeOnTimeout(hung, DISK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
    }
    return new DiskSurvey(
        reads.entrySet().stream()
            .map(read ->
                new Disk(
                    read.getKey().toString(),
                    arguments.contains(read.getKey()),
                    read.getValue().join()))
            .toList());
  }

  static Content read(Path root, KeyRing keys) {
    try {
      var bytes = readSmall(root, OriginMarker.FILE_NAME, OriginMarker.MAX_BYTES + 1);
      return switch (OriginMarker.decodeAnyCluster(bytes, keys)) {
        case OriginMarker.Decoded.Authentic(var marker) -> {
          if (marker.keyRing() != null) {
            keys.offer(marker.keyRing(), false);
          }
          yield new Content.Verified(marker, readMembership(root, marker, keys));
        }
        case OriginMarker.Decoded.WrongKey(var marker) -> new Content.OtherKey(marker);
        case OriginMarker.Decoded.Foreign(var marker) -> new Content.OtherKey(marker);
        case OriginMarker.Decoded.OtherFormat(var mismatch) -> unusable(mismatch);
        case OriginMarker.Decoded.Unreadable(var reason) ->
            new Content.Unusable("has a damaged " + OriginMarker.FILE_NAME + " (" + reason + ")");
      };
    } catch (NoSuchFileException _) {
      return new Content.Unusable(describeMissingMarker(root));
    } catch (AccessDeniedException _) {
      return new Content.Forbidden();
    } catch (IOException e) {
      return new Content.Unusable("cannot be read (" + e.getMessage() + ")");
    }
  }

  private static Content unusable(FormatMismatch mismatch) {
    return new Content.Unusable(mismatch.problem() + ". " + mismatch.remedy());
  }

  private static byte[] readSmall(Path root, String name, int maxBytes) throws IOException {
    try (var in = Files.newInputStream(root.resolve(name))) {
      return in.readNBytes(maxBytes);
    }
  }

  private static String describeMissingMarker(Path root) {
    var names = root.toFile().list((_, name) -> !HousekeepingNames.matches(name));
    if (names == null) {
      return "does not exist";
    }
    return names.length == 0 ? "is empty" : "has no " + OriginMarker.FILE_NAME;
  }

  private static @Nullable PoolMembership readMembership(
      Path root, OriginMarker marker, KeyRing keys) {
    var stored = readMembership(root, JournalFileName.MEMBERSHIP_PATH, marker, keys);
    return stored == null
        ? readMembership(root, JournalFileName.SPARE_MEMBERSHIP_PATH, marker, keys)
        : stored;
  }

  private static @Nullable PoolMembership readMembership(
      Path root, String name, OriginMarker marker, KeyRing keys) {
    try {
      var bytes = readSmall(root, name, MAX_MEMBERSHIP_BYTES);
      return PoolMembership.decode(
          new JournalFiles(
              marker.clusterId(),
              marker.originId(),
              marker.incarnation(),
              List.of(),
              InlineBytes.of(
                  marker.encrypted() ? FileCipher.decryptMembership(keys, bytes) : bytes)),
          keys);
    } catch (IOException _) {
      return null;
    }
  }

  /// Returns whether a running node has the disk.
  static boolean isInUse(Path root) {
    return LocalWriterCheck.isLocked(root, OriginMarker.FILE_NAME);
  }

  /// Returns the modification time of each journal file. Sizes would not show an append, because
  /// the files are preallocated.
  static Map<String, Long> journalVersions(Path root) {
    var versions = new TreeMap<String, Long>();
    var files = root.resolve(JournalFileName.DIRECTORY).toFile().listFiles();
    for (var file : files == null ? List.<File>of() : List.of(files)) {
      if (JournalFileName.parse(file.getName()).isPresent()) {
        versions.put(file.getName(), file.lastModified());
      }
    }
    return versions;
  }
}
