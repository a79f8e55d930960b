package io.kintsugi.metadata.journal;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.util.List;
import java.util.function.BinaryOperator;

/// Encrypts the rows of journaled tables on their way to the origins, and decrypts them again.
///
/// The ciphertext is bound to the cluster and to the sequence number of its change or snapshot. All
/// other entries stay readable without the key.
public record JournalCipher(KeyRing keys, String clusterId) {
  record EncryptedBody(String encrypted) {}

  public List<Change> encryptChanges(List<Change> changes) {
    return mapChanges(changes, this::encrypt);
  }

  /// Throws [IllegalArgumentException] if a change cannot be decrypted.
  public List<Change> decryptChanges(List<Change> changes) {
    return mapChanges(changes, this::decrypt);
  }

  public List<SnapshotRow> encryptRows(long snapshotSeq, List<SnapshotRow> rows) {
    return mapRows(snapshotSeq, rows, this::encrypt);
  }

  /// Throws [IllegalArgumentException] if a row cannot be decrypted.
  public List<SnapshotRow> decryptRows(long snapshotSeq, List<SnapshotRow> rows) {
    return mapRows(snapshotSeq, rows, this::decrypt);
  }

  private List<Change> mapChanges(List<Change> changes, BinaryOperator<String> cipher) {
    return changes.stream()
        .map(change ->
            change.kind().equals(ChangeKind.ROW_CHANGED.storedName())
                ? new Change(
                    change.seq(),
                    change.kind(),
                    change.at(),
                    cipher.apply(purpose("change", change.seq()), change.bodyJson()))
                : change)
        .toList();
  }

  private List<SnapshotRow> mapRows(
      long snapshotSeq, List<SnapshotRow> rows, BinaryOperator<String> cipher) {
    var purpose = purpose("snapshot", snapshotSeq);
    return rows.stream()
        .map(row ->
            row.table().equals(CatalogJournalContract.JOURNALED_ROW_TABLE)
                ? new SnapshotRow(row.table(), cipher.apply(purpose, row.rowJson()))
                : row)
        .toList();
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
