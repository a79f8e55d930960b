package io.kintsugi.common.encryption;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Encrypts the members of a change or row that can hold a digest of an object's plaintext, for the
/// journal and the catalog's change log.
///
/// Their values are replaced with empty ones, so `extract` can still read the entry without the
/// cluster key. The originals go into a secret, which becomes the entry's first member. The text is
/// edited in place, because a change must come back exactly as the catalog has it.
public final class JsonDigestCipher {
  private static final String PREFIX = "{\"encrypted_digests\":\"";
  private static final JsonFactory JSON = new JsonFactory();

  /// The members to hide, each with the JSON that takes its place.
  private static final Map<String, String> BLANKS =
      Map.of(
          "etag", "\"\"",
          "metadata", "{}",
          "attributes", "{}",
          "checksum", "null",
          "part_list", "null",
          "part_checksums", "null");

  /// The objects in which they are looked for, besides the entry itself.
  private static final Set<String> CONTAINERS = Set.of("info", "event", "headers");

  /// The `original` text of the range from `start` to `end` in the edited entry.
  record Edit(int start, int end, String original) {}

  record Edits(List<Edit> edits) {}

  private JsonDigestCipher() {}

  public static String encrypt(KeyRing keys, String purpose, String json) {
    var edited = new StringBuilder();
    var edits = new ArrayList<Edit>();
    int copied = 0;
    try (var parser = JSON.createParser(json)) {
      parser.nextToken();
      for (var token = parser.nextToken(); token != null; token = parser.nextToken()) {
        if (token != JsonToken.FIELD_NAME) {
          continue;
        }
        var name = parser.currentName();
        var value = parser.nextToken();
        var blank = blankFor(name);
        if (blank != null && value != JsonToken.VALUE_NULL) {
          int start = (int) parser.currentTokenLocation().getCharOffset();
          edited.append(json, copied, start);
          copied = skipValue(parser);
          var original = json.substring(start, copied);
          edits.add(new Edit(edited.length(), edited.length() + blank.length(), original));
          edited.append(blank);
        } else if (!CONTAINERS.contains(name)) {
          parser.skipChildren();
        }
      }
    } catch (IOException e) {
      throw new IllegalArgumentException("Entry is not valid JSON", e);
    }
    if (edits.isEmpty()) {
      return json;
    }
    var secret = SecretCipher.wrap(keys, purpose, JsonCodec.encode(new Edits(edits)));
    return PREFIX + secret + "\"," + edited.append(json, copied, json.length()).substring(1);
  }

  /// Returns an entry without encrypted digests as it is.
  ///
  /// @throws IllegalArgumentException if the secret cannot be decrypted
  public static String decrypt(KeyRing keys, String purpose, String json) {
    if (!isEncrypted(json)) {
      return json;
    }
    int secretEnd = json.indexOf('"', PREFIX.length());
    var secret = SecretCipher.unwrap(keys, purpose, json.substring(PREFIX.length(), secretEnd));
    var restored = new StringBuilder("{").append(json, secretEnd + "\",".length(), json.length());
    for (var edit : JsonCodec.decode(new String(secret, UTF_8), Edits.class).edits().reversed()) {
      restored.replace(edit.start(), edit.end(), edit.original());
    }
    return restored.toString();
  }

  public static boolean isEncrypted(String json) {
    return json.startsWith(PREFIX);
  }

  /// Returns how the entries begin whose digests this key has encrypted.
  public static String prefix(ClusterKey key) {
    return PREFIX + SecretCipher.prefix(key);
  }

  private static @Nullable String blankFor(String member) {
    return ChecksumAlgorithm.fromHeader(member) == null ? BLANKS.get(member) : "\"\"";
  }

  /// Returns the offset after the current value.
  private static int skipValue(JsonParser parser) throws IOException {
    parser.skipChildren().finishToken();
    return (int) parser.currentLocation().getCharOffset();
  }
}
