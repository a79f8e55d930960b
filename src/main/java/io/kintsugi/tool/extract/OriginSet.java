package io.kintsugi.tool.extract;

import io.kintsugi.common.filesystem.MountCheck;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.FileCipher;
import io.kintsugi.core.format.FormatMismatch;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.core.format.SegmentManifest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.metadata.journal.recovery.JournalFileIndexer;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The origins of one store, and the key that verifies what is read from them.
final class OriginSet {
  private final List<SourceDisk> origins = new ArrayList<>();
  private final Map<String, List<Path>> rootsByCluster = new TreeMap<>();
  private final Set<String> incarnationsRead = new HashSet<>();
  private final Set<Path> encryptedRoots = new HashSet<>();
  private final @Nullable KeyRing keys;
  private final ExtractListener listener;
  private @Nullable PoolMembership membership;
  private boolean keyMatched;
  private boolean keyRefused;

  private OriginSet(@Nullable ClusterKey key, ExtractListener listener) {
    keys = key == null ? null : KeyRing.of(key);
    this.listener = listener;
  }

  /// Skips directories that are not origins, such as the mount point of a dead disk.
  static OriginSet open(List<Path> named, @Nullable ClusterKey key, ExtractListener listener) {
    var directories = named.stream().flatMap(OriginSet::resolveVolume).toList();
    var set = new OriginSet(key, listener);
    // One origin's ring may be needed for the marker of another that has missed a rotation.
    var rings = directories.stream().flatMap(OriginSet::readKeyRings).toList();
    if (set.keys != null) {
      rings.forEach(ring -> set.keys.offer(ring, false));
    }
    directories.forEach(set::add);
    if (set.origins.isEmpty()) {
      throw new ExtractException(
          ExtractException.Code.NO_ORIGIN,
          "Cannot extract: none of the directories is an origin. Name the directories that contain "
              + OriginMarker.FILE_NAME
              + ", or the volumes of 'kintsugi server'.");
    }
    if (set.rootsByCluster.size() > 1) {
      throw new ExtractException(
          ExtractException.Code.MIXED_STORES,
          "Cannot extract: the disks belong to different stores: "
              + set.rootsByCluster
              + ". Name the disks of one store only.");
    }
    var replaced =
        key == null
            ? null
            : rings.stream()
                .filter(ring -> ring.formerKeyIds().contains(key.keyId()))
                .findFirst()
                .orElse(null);
    if (key != null && replaced != null) {
      throw new ExtractException(
          ExtractException.Code.WRONG_KEY,
          "Cannot extract: the cluster key " + replaced.describeMismatch(key.keyId()));
    }
    if (set.keyRefused && !set.keyMatched) {
      throw new ExtractException(
          ExtractException.Code.WRONG_KEY,
          "Cannot extract: the cluster key is not the key of these disks. Supply the right key, or none to extract the unencrypted objects without authentication.");
    }
    set.skipUndecryptable();
    return set;
  }

  /// Returns the origin on a volume of `kintsugi server`, and any other directory as it is.
  private static Stream<Path> resolveVolume(Path directory) {
    var store = directory.resolve(MountCheck.SERVER_STORE);
    var names = store.toFile().list((_, name) -> name.matches("disk-\\d+"));
    return names == null
            || names.length == 0
            || Files.exists(directory.resolve(OriginMarker.FILE_NAME))
        ? Stream.of(directory)
        : Stream.of(names).sorted().map(store::resolve);
  }

  private static Stream<SealedKeyRing> readKeyRings(Path root) {
    var rings = new ArrayList<SealedKeyRing>();
    try {
      var bytes =
          SourceDisk.readSmall(root.resolve(OriginMarker.FILE_NAME), OriginMarker.MAX_BYTES + 1);
      if (OriginMarker.decodeUnauthenticated(bytes)
              instanceof OriginMarker.Decoded.Foreign(var marker)
          && marker.keyRing() != null) {
        rings.add(marker.keyRing());
      }
    } catch (IOException _) {
      // Reported when the origin is added.
    }
    try {
      var bytes =
          SourceDisk.readSmall(root.resolve(SealedKeyRing.SPARE_PATH), OriginMarker.MAX_BYTES);
      rings.add(SealedKeyRing.parse(new String(bytes, StandardCharsets.US_ASCII)));
    } catch (IOException | IllegalArgumentException _) {
      // It is only a spare.
    }
    return rings.stream();
  }

  private void skipUndecryptable() {
    if (encryptedRoots.isEmpty() || (keys != null && FileCipher.isAvailable())) {
      return;
    }
    var problem =
        "encrypted. "
            + (keys == null ? "Supply the cluster key with --key-file." : "Install OpenSSL 3.");
    origins.removeIf(origin -> encryptedRoots.contains(origin.root()));
    if (origins.isEmpty()) {
      throw new ExtractException(
          ExtractException.Code.KEY_MISSING, "Cannot extract: the origins are " + problem);
    }
    encryptedRoots.forEach(root -> listener.onWarning("Skipped " + root + ": it is " + problem));
  }

  /// Opens a shard, pack or journal file of any of the origins.
  SourceFile openFile(Path file) throws IOException {
    if (keys == null || encryptedRoots.stream().noneMatch(file::startsWith)) {
      return new SourceFile(SourceDisk.open(file), null);
    }
    var cipher = FileCipher.forFile(keys, file.toString());
    if (cipher == null) {
      throw new IOException("it is no file of a store");
    }
    return new SourceFile(SourceDisk.open(file), cipher);
  }

  private void add(Path directory) {
    Path root;
    try {
      root = directory.toRealPath();
    } catch (IOException e) {
      listener.onWarning("Skipped " + directory + ": " + ExtractException.describe(e) + ".");
      return;
    }
    if (Stream.of(
            OriginMarker.FILE_NAME,
            StoragePaths.OBJECTS,
            PackName.DIRECTORY,
            JournalFileName.DIRECTORY)
        .noneMatch(name -> Files.exists(root.resolve(name), LinkOption.NOFOLLOW_LINKS))) {
      listener.onWarning("Skipped " + directory + ": it is not a readable origin.");
    } else if (!origins.contains(new SourceDisk(root))) {
      origins.add(new SourceDisk(root));
      var marker = readMarker(root);
      if (readMembership(root, marker == null) && marker != null) {
        incarnationsRead.add(marker.incarnation());
      }
    }
  }

  private @Nullable OriginMarker readMarker(Path root) {
    var problem = "it is damaged";
    try {
      var bytes =
          SourceDisk.readSmall(root.resolve(OriginMarker.FILE_NAME), OriginMarker.MAX_BYTES + 1);
      var decoded = OriginMarker.decodeUnauthenticated(bytes);
      if (decoded instanceof OriginMarker.Decoded.OtherFormat(var mismatch)) {
        throw refuse(root, mismatch);
      }
      if (decoded instanceof OriginMarker.Decoded.Foreign(var marker)) {
        var verified = keys == null ? null : OriginMarker.decode(bytes, marker.clusterId(), keys);
        keyMatched |= verified instanceof OriginMarker.Decoded.Authentic;
        keyRefused |= verified instanceof OriginMarker.Decoded.WrongKey;
        if (!(verified instanceof OriginMarker.Decoded.Unreadable)) {
          addToCluster(marker.clusterId(), root);
          if (marker.encrypted()) {
            encryptedRoots.add(root);
          }
          return marker;
        }
      }
    } catch (IOException e) {
      problem = ExtractException.describe(e);
    }
    listener.onWarning(
        "Cannot read the marker of " + root + ": " + problem + ". Its shards are used anyway.");
    return null;
  }

  private static ExtractException refuse(Path root, FormatMismatch mismatch) {
    return new ExtractException(
        mismatch.isOlder()
            ? ExtractException.Code.OLDER_FORMAT
            : ExtractException.Code.NEWER_FORMAT,
        "Cannot extract: " + mismatch.describe("the origin at " + root) + ".");
  }

  /// Returns whether the origin has a valid membership file.
  ///
  /// @param identifiesStore whether the file has to stand in for the marker
  private boolean readMembership(Path root, boolean identifiesStore) {
    return readMembership(root, JournalFileName.MEMBERSHIP_PATH, identifiesStore)
        || readMembership(root, JournalFileName.SPARE_MEMBERSHIP_PATH, identifiesStore);
  }

  private boolean readMembership(Path root, String name, boolean identifiesStore) {
    try {
      var bytes = SourceDisk.readSmall(root.resolve(name), JournalFileIndexer.CHUNK_BYTES);
      if (identifiesStore && FileCipher.isEncryptedMembership(bytes)) {
        encryptedRoots.add(root);
      }
      if (keys != null && encryptedRoots.contains(root)) {
        bytes = FileCipher.decryptMembership(keys, bytes);
        keyRefused |= bytes.length == 0;
      }
      var decoded = decodeRecord(bytes, 0, bytes.length);
      keyRefused |= decoded instanceof JournalRecord.Decoded.Unknown;
      if (!(decoded instanceof JournalRecord.Decoded.Ok(var record, _))
          || record.kind() != JournalRecord.Kind.MEMBERSHIP) {
        return false;
      }
      keyMatched = true;
      var clusterId = JournalBodyFormat.decodeClusterId(record.body());
      if (identifiesStore) {
        addToCluster(clusterId, root);
      } else if (!rootsByCluster.containsKey(clusterId)) {
        return false;
      }
      var found = JournalBodyFormat.decodeEntries(record.body(), PoolMembership.class).getFirst();
      if (membership == null || found.seq() > membership.seq()) {
        membership = found;
      }
      return true;
    } catch (IOException | RuntimeException _) {
      return false;
    }
  }

  private void addToCluster(String clusterId, Path root) {
    rootsByCluster.computeIfAbsent(clusterId, _ -> new ArrayList<>()).add(root);
  }

  List<SourceDisk> origins() {
    return origins;
  }

  /// Returns an empty string, which matches no journal record, if no origin names its cluster.
  String clusterId() {
    return rootsByCluster.keySet().stream().findFirst().orElse("");
  }

  @Nullable KeyRing keys() {
    return keys;
  }

  /// Returns the newest membership file.
  @Nullable PoolMembership membership() {
    return membership;
  }

  boolean wasRead(PoolMembership.Member member) {
    return incarnationsRead.contains(member.incarnation());
  }

  boolean isWholePool() {
    return membership != null && membership.members().stream().allMatch(this::wasRead);
  }

  JournalRecord.Decoded decodeRecord(byte[] source, int offset, int end) {
    return keys == null
        ? JournalRecord.decodeUnauthenticated(source, offset, end)
        : JournalRecord.decode(source, offset, end, keys);
  }

  record Footer(SegmentManifest manifest, int sizeBytes) {}

  /// Returns a shard's footer, or null unless it is valid and belongs to the write.
  @Nullable Footer readFooter(WriteId writeId, ShardCopy copy) {
    try (var file = openShard(copy)) {
      long end = copy.endOffset(file.size());
      int length =
          end < ShardFooter.TRAILER_BYTES
              ? -1
              : ShardFooter.lengthFromTrailer(
                  file.read(end - ShardFooter.TRAILER_BYTES, ShardFooter.TRAILER_BYTES));
      if (length < 0 || length > end) {
        return null;
      }
      var footer = file.read(end - length, length);
      var decoded =
          keys == null
              ? ShardFooter.decodeUnauthenticated(footer)
              : ShardFooter.decode(footer, keys);
      return decoded instanceof ShardFooter.Decoded.Ok(var manifest)
              && manifest.draft().writeId().equals(writeId)
          ? new Footer(manifest, length)
          : null;
    } catch (IOException _) {
      return null;
    }
  }

  SourceFile openShard(ShardCopy copy) throws IOException {
    return openFile(origins().get(copy.origin()).root().resolve(copy.path()));
  }
}
