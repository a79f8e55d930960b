package io.kintsugi.e2e.upgrade;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32;
import software.amazon.awssdk.utils.Md5Utils;

/// Looks for digests of plaintexts in the files of an origin, as someone without a key could.
final class DigestSearch {
  private final Map<String, String> namesByDigest = new HashMap<>();

  /// Adds the MD5, the ETag of an upload of this one part, and the CRC32.
  void add(String name, byte[] plaintext) {
    var md5 = Md5Utils.computeMD5Hash(plaintext);
    namesByDigest.put(HexFormat.of().formatHex(md5), "MD5 of " + name);
    namesByDigest.put(HexFormat.of().formatHex(Md5Utils.computeMD5Hash(md5)), "ETag of " + name);
    var crc = new CRC32();
    crc.update(plaintext);
    var value = ByteBuffer.allocate(Integer.BYTES).putInt((int) crc.getValue()).array();
    namesByDigest.put(Base64.getEncoder().encodeToString(value), "CRC32 of " + name);
  }

  /// Describes each finding. Fails if a file is removed during the search.
  List<String> findIn(List<Path> origins) throws IOException {
    var found = new ArrayList<String>();
    for (var origin : origins) {
      try (var files = Files.walk(origin)) {
        for (var file : files.filter(Files::isRegularFile).toList()) {
          var text = file.endsWith(JournalFileName.BALLAST_PATH) ? "" : read(file);
          namesByDigest.forEach((digest, name) -> {
            if (text.contains(digest)) {
              found.add(name + " in " + file);
            }
          });
        }
      }
    }
    return found;
  }

  /// Returns the bytes of a file, followed by the decompressed journal records among them.
  private static String read(Path file) throws IOException {
    var bytes = Files.readAllBytes(file);
    var text = new StringBuilder(new String(bytes, ISO_8859_1));
    for (int at = JournalRecord.findNextMagic(bytes, 0);
        at < bytes.length;
        at = JournalRecord.findNextMagic(bytes, at + 1)) {
      if (JournalRecord.decodeUnauthenticated(bytes, at, bytes.length)
          instanceof JournalRecord.Decoded.Ok ok) {
        text.append(ok.record().body());
      }
    }
    return text.toString();
  }
}
