package io.kintsugi.metadata.backup;

import static io.kintsugi.contract.metadata.BackupContract.MAX_BACKUP_BYTES;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.FormatMismatch;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/// The content of a backup and its file format, which `docs/reference/storage-format.md` specifies.
///
/// A file is a readable header line and a line with the compressed, encrypted tables. The header is
/// authenticated with them, so any change to the file is detected before a row is parsed.
record BackupArchive(String clusterId, Instant createdAt, List<SchemaDump> schemas) {
  private static final Pattern PREFIX = Pattern.compile("kintsugi-backup version=(\\d{1,9}) ");
  private static final Pattern FILE =
      Pattern.compile("(\\S+ \\S+ cluster=(\\w{1,64}) created=(\\S+))\\r?\\n(\\S+)\\s*");

  /// The tables of one feature.
  ///
  /// @param version the number of the schema's last migration
  record SchemaDump(String feature, int version, List<TableDump> tables) {
    Optional<TableDump> find(String table) {
      return tables.stream().filter(one -> one.name().equals(table)).findFirst();
    }
  }

  /// The rows of one table.
  ///
  /// @param json an array with an object for each row
  record TableDump(String name, long rows, String json) {}

  Optional<SchemaDump> find(String feature) {
    return schemas.stream().filter(schema -> schema.feature().equals(feature)).findFirst();
  }

  BackupArchive with(SchemaDump schema) {
    return new BackupArchive(
        clusterId, createdAt, Stream.concat(schemas.stream(), Stream.of(schema)).toList());
  }

  BackupArchive without(String feature) {
    return new BackupArchive(
        clusterId,
        createdAt,
        schemas.stream().filter(one -> !one.feature().equals(feature)).toList());
  }

  String encode(KeyRing keys) throws IOException {
    var bytes = new ByteArrayOutputStream();
    try (var out = new DataOutputStream(new GZIPOutputStream(bytes))) {
      out.writeInt(schemas.size());
      for (var schema : schemas) {
        out.writeUTF(schema.feature());
        out.writeInt(schema.version());
        out.writeInt(schema.tables().size());
        for (var table : schema.tables()) {
          var json = table.json().getBytes(UTF_8);
          out.writeUTF(table.name());
          out.writeLong(table.rows());
          out.writeInt(json.length);
          out.write(json);
        }
      }
    }
    var header =
        "kintsugi-backup version=%s cluster=%s created=%s"
            .formatted(FormatMismatch.CURRENT, clusterId, createdAt);
    var file = header + "\n" + SecretCipher.wrap(keys, header, bytes.toByteArray()) + "\n";
    if (file.length() > MAX_BACKUP_BYTES) {
      throw KintsugiException.conflict(
          "Cannot create the backup: its %d bytes exceed the limit of %d. Use pg_dump instead."
              .formatted(file.length(), MAX_BACKUP_BYTES));
    }
    return file;
  }

  static BackupArchive decode(String file, KeyRing keys) throws IOException {
    var prefix = PREFIX.matcher(file);
    int format = prefix.lookingAt() ? Integer.parseInt(prefix.group(1)) : FormatMismatch.CURRENT;
    if (!FormatMismatch.isReadable(format)) {
      throw KintsugiException.conflict(
          "Cannot restore: " + new FormatMismatch(format).describe("the backup"));
    }
    var parts = FILE.matcher(file);
    if (!prefix.lookingAt() || !parts.matches()) {
      throw KintsugiException.invalid("Cannot restore: the file is not a complete Kintsugi backup");
    }
    byte[] compressed;
    try {
      compressed = SecretCipher.unwrap(keys, parts.group(1), parts.group(4));
    } catch (IllegalArgumentException e) {
      throw KintsugiException.invalid(
              "Cannot restore: the backup of cluster %s belongs to another store, needs another cluster key, or is damaged (%s)"
                  .formatted(parts.group(2), e.getMessage()))
          .withCause(e);
    }
    return new BackupArchive(
        parts.group(2), Instant.parse(parts.group(3)), readSchemas(compressed));
  }

  private static List<SchemaDump> readSchemas(byte[] compressed) throws IOException {
    try (var in = new DataInputStream(new GZIPInputStream(new ByteArrayInputStream(compressed)))) {
      var schemas = new ArrayList<SchemaDump>();
      for (int schemasLeft = in.readInt(); schemasLeft > 0; schemasLeft--) {
        var feature = in.readUTF();
        int version = in.readInt();
        var tables = new ArrayList<TableDump>();
        for (int tablesLeft = in.readInt(); tablesLeft > 0; tablesLeft--) {
          tables.add(
              new TableDump(
                  in.readUTF(), in.readLong(), new String(in.readNBytes(in.readInt()), UTF_8)));
        }
        schemas.add(new SchemaDump(feature, version, tables));
      }
      return schemas;
    }
  }

  static KintsugiException newerVersion(String evidence) {
    return KintsugiException.conflict(
        "Cannot restore: the backup is from a newer version of Kintsugi ("
            + evidence
            + "). Upgrade first.");
  }
}
