package io.kintsugi.metadata.journal;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.encryption.JsonDigestCipher;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.util.List;

/// Encrypts the rows of journaled tables and the digests of encrypted objects on their way to the
/// origins, and decrypts them again.
///
/// The ciphertext is bound to the cluster and to the sequence number of its change or snapshot.
/// Everything else stays readable without the key.
public record JournalCipher(KeyRing keys, String clusterId) {
  private static final String DATA_KEY_MEMBER = '"' + EncryptionMetadata.KEY_HEADER + '"';
  private static final String IMPORTED_ETAG_MEMBER = '"' + ImportAttributes.ETAG + '"';

  record EncryptedBody(String encrypted) {}

  public List<Change> encryptChanges(List<Change> changes) {
    return changes.stream().map(change -> withBody(change, encryptBody(change))).toList();
  }

  /// Throws [IllegalArgumentException] if a change cannot be decrypted.
  public List<Change> decryptChanges(List<Change> changes) {
    return changes.stream().map(change -> withBody(change, decryptBody(change))).toList();
  }

  public List<SnapshotRow> encryptRows(long snapshotSeq, List<SnapshotRow> rows) {
    var purpose = purpose("snapshot", snapshotSeq);
    return rows.stream()
        .map(row -> new SnapshotRow(row.table(), encryptRow(purpose, row)))
        .toList();
  }

  /// Throws [IllegalArgumentException] if a row cannot be decrypted.
  public List<SnapshotRow> decryptRows(long snapshotSeq, List<SnapshotRow> rows) {
    var purpose = purpose("snapshot", snapshotSeq);
    return rows.stream()
        .map(row -> new SnapshotRow(row.table(), decryptRow(purpose, row)))
        .toList();
  }

  /// A part does not say whether its upload is encrypted, so every one is treated as if it were. So
  /// are attributes with the ETag from an import.
  private String encryptBody(Change change) {
    var json = change.bodyJson();
    if (is(change, ChangeKind.ROW_CHANGED)) {
      return encrypt(purpose("change", change.seq()), json);
    }
    return is(change, ChangeKind.PART_COMMITTED)
            || json.contains(DATA_KEY_MEMBER)
            || (is(change, ChangeKind.VERSION_ATTRIBUTES_SET)
                && json.contains(IMPORTED_ETAG_MEMBER))
        ? JsonDigestCipher.encrypt(keys, purpose("change", change.seq()), json)
        : json;
  }

  private String decryptBody(Change change) {
    var purpose = purpose("change", change.seq());
    return is(change, ChangeKind.ROW_CHANGED)
        ? decrypt(purpose, change.bodyJson())
        : JsonDigestCipher.decrypt(keys, purpose, change.bodyJson());
  }

  private String encryptRow(String purpose, SnapshotRow row) {
    var json = row.rowJson();
    if (row.table().equals(CatalogJournalContract.JOURNALED_ROW_TABLE)) {
      return encrypt(purpose, json);
    }
    return row.maybeEncrypted() || row.table().equals("part") || json.contains(DATA_KEY_MEMBER)
        ? JsonDigestCipher.encrypt(keys, purpose, json)
        : json;
  }

  private String decryptRow(String purpose, SnapshotRow row) {
    return row.table().equals(CatalogJournalContract.JOURNALED_ROW_TABLE)
        ? decrypt(purpose, row.rowJson())
        : JsonDigestCipher.decrypt(keys, purpose, row.rowJson());
  }

  /// Decrypts the digests in the body of a change. Other entries are returned as they are.
  public String revealChangeDigests(long seq, String json) {
    return JsonDigestCipher.decrypt(keys, purpose("change", seq), json);
  }

  /// The same for a row of a snapshot.
  public String revealRowDigests(long snapshotSeq, String json) {
    return JsonDigestCipher.decrypt(keys, purpose("snapshot", snapshotSeq), json);
  }

  private static boolean is(Change change, ChangeKind kind) {
    return change.kind().equals(kind.storedName());
  }

  private static Change withBody(Change change, String bodyJson) {
    return new Change(change.seq(), change.kind(), change.at(), bodyJson);
  }

  private String purpose(String entryType, long seq) {
    return "journal/" + clusterId + "/" + entryType + "/" + seq;
  }

  private String encrypt(String purpose, String json) {
    return JsonCodec.encodeToString(
        new EncryptedBody(SecretCipher.wrap(keys, purpose, json.getBytes(UTF_8))));
  }

  private String decrypt(String purpose, String json) {
    var body = JsonCodec.decode(json, EncryptedBody.class);
    return new String(SecretCipher.unwrap(keys, purpose, body.encrypted()), UTF_8);
  }
}
