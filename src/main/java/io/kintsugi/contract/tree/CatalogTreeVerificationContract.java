package io.kintsugi.contract.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the verification progress and the corrupt files of trees.
public final class CatalogTreeVerificationContract {
  /// Fails with CONFLICT (`what=lease`) while another node holds the verification's lease.
  public static final RpcMethod<SaveVerification, EmptyResponse> SAVE_VERIFICATION =
      new RpcMethod<>(
          "catalog.call.save-verification.v1", SaveVerification.class, EmptyResponse.class);

  public static final RpcMethod<LoadVerifications, VerificationList> LOAD_VERIFICATIONS =
      new RpcMethod<>(
          "catalog.call.load-verifications.v1", LoadVerifications.class, VerificationList.class);

  public static final RpcMethod<ListCorruptFiles, FileRecords> LIST_CORRUPT_FILES =
      new RpcMethod<>(
          "catalog.call.list-corrupt-files.v1", ListCorruptFiles.class, FileRecords.class);

  /// Stores the checksum of a file that was written but not read back. Other content that is found
  /// later counts as a mismatch.
  public static final RpcMethod<SaveFileRecord, FileRecord> SAVE_EXPECTED_CHECKSUM =
      new RpcMethod<>(
          "catalog.call.save-expected-checksum.v1", SaveFileRecord.class, FileRecord.class);

  /// Declares the mismatch of a file to be corruption. Fails with CONFLICT unless its record still
  /// has this fingerprint and this wrong checksum.
  public static final RpcMethod<FileRecord, FileRecord> CONFIRM_CORRUPTION =
      new RpcMethod<>("catalog.call.confirm-corruption.v1", FileRecord.class, FileRecord.class);

  /// Journals one batch of the file records that are older than their journaling.
  public static final RpcMethod<JournalFileRecords, JournaledFileRecords> JOURNAL_FILE_RECORDS =
      new RpcMethod<>(
          "catalog.call.journal-file-records.v1",
          JournalFileRecords.class,
          JournaledFileRecords.class);

  public record JournalFileRecords() {}

  public record JournaledFileRecords(int count) {}

  /// Saves the progress of a verification and acquires or renews its lease.
  ///
  /// @param holder the node that runs the verification
  /// @param leaseMillis 0 releases the lease
  public record SaveVerification(String holder, long leaseMillis, Verification verification) {}

  public record LoadVerifications() {}

  public record VerificationList(List<Verification> verifications) {
    public VerificationList {
      verifications = List.copyOf(verifications);
    }
  }

  /// Lists corrupt files by origin and path.
  ///
  /// @param afterOriginId null for the first page
  /// @param max 1 to 1000
  public record ListCorruptFiles(
      @Nullable String afterOriginId, @Nullable String afterPath, int max) {}

  private CatalogTreeVerificationContract() {}
}
