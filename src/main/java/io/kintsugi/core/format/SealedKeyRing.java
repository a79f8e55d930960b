package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.crypto.Cipher;
import org.jspecify.annotations.Nullable;

/// A store's [KeyGenerations], wrapped by its cluster key with AES-KWP (RFC 5649). The catalog,
/// every data directory and every origin have a copy. See docs/design/key-rotation.md.
///
/// @param lineage a random number that all versions of one ring share
/// @param version rises with every change
/// @param formerKeyIds the cluster keys that have been replaced, for error messages
/// @param keyIds the cluster key, followed by its successor until a copy of that is confirmed
/// @param wrapped the generations under each of those keys, in Base64
public record SealedKeyRing(
    long lineage,
    int version,
    List<Integer> formerKeyIds,
    List<Integer> keyIds,
    List<String> wrapped) {
  /// The copy on a shard origin that stands in for a damaged marker.
  public static final String SPARE_PATH = JournalFileName.DIRECTORY + "/keys";

  private static final String CIPHER = "AES/KWP/NoPadding";
  private static final int ID_CHARS = 8;
  private static final Pattern TEXT =
      Pattern.compile(
          "([0-9a-f]{16}):(\\d{1,9}):([0-9a-f]*):([0-9a-f]{8}|[0-9a-f]{16}):([A-Za-z0-9+/=:]+)");

  public SealedKeyRing {
    formerKeyIds = List.copyOf(formerKeyIds);
    keyIds = List.copyOf(keyIds);
    wrapped = List.copyOf(wrapped);
  }

  /// Creates the ring of a new store, with one random generation.
  public static SealedKeyRing create(ClusterKey clusterKey, SecureRandom random) {
    return new SealedKeyRing(random.nextLong(), 0, List.of(), List.of(), List.of())
        .next(KeyGenerations.of(ClusterKey.generate(random)), List.of(clusterKey));
  }

  /// Reverses [#toString]. Throws [IllegalArgumentException] for any other text.
  public static SealedKeyRing parse(String text) {
    var fields = TEXT.matcher(text);
    FormatStrings.require(
        fields.matches() && fields.group(3).length() % ID_CHARS == 0, "Malformed key ring");
    var ring =
        new SealedKeyRing(
            HexFormat.fromHexDigitsToLong(fields.group(1)),
            Integer.parseInt(fields.group(2)),
            parseIds(fields.group(3)),
            parseIds(fields.group(4)),
            List.of(fields.group(5).split(":", -1)));
    FormatStrings.require(ring.keyIds.size() == ring.wrapped.size(), "Malformed key ring");
    return ring;
  }

  private static List<Integer> parseIds(String hex) {
    return IntStream.range(0, hex.length() / ID_CHARS)
        .mapToObj(i -> HexFormat.fromHexDigits(hex, i * ID_CHARS, (i + 1) * ID_CHARS))
        .toList();
  }

  /// Returns the next version, which exactly these cluster keys open.
  public SealedKeyRing next(KeyGenerations generations, List<ClusterKey> clusterKeys) {
    var ids = clusterKeys.stream().map(ClusterKey::keyId).toList();
    var former =
        Stream.concat(keyIds.stream().filter(id -> !ids.contains(id)), formerKeyIds.stream())
            .limit(KeyGenerations.MAX_COUNT)
            .toList();
    var digest = new SealedKeyRing(lineage, version + 1, former, ids, List.of()).headerDigest();
    var plain =
        ByteBuffer.allocate(
            digest.length + 3 * Integer.BYTES + generations.keys().size() * ClusterKey.BYTES);
    plain.put(digest).putInt(generations.first()).putInt(generations.active());
    plain.putInt(generations.trustedFrom());
    generations.keys().forEach(key -> plain.put(HexFormat.of().parseHex(key.revealHex())));
    var copies = new ArrayList<String>();
    for (var key : clusterKeys) {
      try {
        copies.add(
            Base64.getEncoder().encodeToString(crypt(Cipher.ENCRYPT_MODE, key, plain.array())));
      } catch (GeneralSecurityException e) {
        throw new IllegalStateException(CIPHER + " is not available in this JDK", e);
      }
    }
    return new SealedKeyRing(lineage, version + 1, former, ids, copies);
  }

  /// Returns null unless this key wrapped the ring, and nothing in it has changed since.
  public @Nullable KeyGenerations open(ClusterKey clusterKey) {
    int slot = keyIds.indexOf(clusterKey.keyId());
    if (slot < 0) {
      return null;
    }
    ByteBuffer plain;
    try {
      var bytes = Base64.getDecoder().decode(wrapped.get(slot));
      plain = ByteBuffer.wrap(crypt(Cipher.DECRYPT_MODE, clusterKey, bytes));
    } catch (GeneralSecurityException | IllegalArgumentException _) {
      return null;
    }
    var field = new byte[ClusterKey.BYTES];
    plain.get(field);
    if (!Arrays.equals(field, headerDigest())) {
      return null;
    }
    int first = plain.getInt();
    int active = plain.getInt();
    int trustedFrom = plain.getInt();
    var keys = new ArrayList<ClusterKey>();
    while (plain.hasRemaining()) {
      plain.get(field);
      keys.add(ClusterKey.parse(HexFormat.of().formatHex(field)));
    }
    return new KeyGenerations(first, active, trustedFrom, keys);
  }

  private static byte[] crypt(int mode, ClusterKey key, byte[] input)
      throws GeneralSecurityException {
    var cipher = Cipher.getInstance(CIPHER);
    cipher.init(mode, key.aesKey(ClusterKey.Purpose.RING));
    return cipher.doFinal(input);
  }

  /// Returns the successor of the cluster key while a rotation waits for its confirmation.
  public @Nullable Integer pendingKeyId() {
    return keyIds.size() > 1 ? keyIds.getLast() : null;
  }

  public boolean isNewerThan(SealedKeyRing other) {
    return lineage == other.lineage && version > other.version;
  }

  /// Returns whether this is, or has been, a cluster key of the store.
  public boolean knows(int keyId) {
    return keyIds.contains(keyId) || formerKeyIds.contains(keyId);
  }

  /// Completes a sentence about a key that does not open the ring.
  public String describeMismatch(int keyId) {
    return (formerKeyIds.contains(keyId)
            ? "has the id %s, and was replaced by a rotation. Use the key with the id %s."
            : "has the id %s, but the key of this store has the id %s.")
        .formatted(ClusterKey.formatId(keyId), ClusterKey.formatId(keyIds.getFirst()));
  }

  private String header() {
    return "%016x:%s:%s:%s".formatted(lineage, version, format(formerKeyIds), format(keyIds));
  }

  private byte[] headerDigest() {
    return SecretCipher.sha256(header());
  }

  private static String format(List<Integer> ids) {
    return ids.stream().map(ClusterKey::formatId).collect(Collectors.joining());
  }

  /// Returns the stored form, which reveals no key.
  @Override
  public String toString() {
    return header() + ":" + String.join(":", wrapped);
  }
}
