package io.kintsugi.contract.catalog;

import io.kintsugi.contract.TreeMaintenanceContract.Verification;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// How far the files of federated buckets are verified, and which were found rotten, as the catalog
/// keeps it.
public final class CatalogTreeVerificationContract {
  /// Keeps how far a verification is, and the right to go on with it. CONFLICT (`what=lease`) while
  /// another node has that.
  public static final RpcMethod<SaveVerification, EmptyResponse> SAVE_VERIFICATION =
      new RpcMethod<>(
          "catalog.call.save-verification.v1", SaveVerification.class, EmptyResponse.class);

  public static final RpcMethod<LoadVerifications, Verifications> LOAD_VERIFICATIONS =
      new RpcMethod<>(
          "catalog.call.load-verifications.v1", LoadVerifications.class, Verifications.class);

  /// Records of files in which other bytes were found than they should have.
  public static final RpcMethod<ListRotten, FileRecords> LIST_ROTTEN =
      new RpcMethod<>("catalog.call.list-rotten.v1", ListRotten.class, FileRecords.class);

  /// What a file should have, by the way it was made: it was not read yet. Where it is read later
  /// and has not, that is rot.
  public static final RpcMethod<SaveFileRecord, FileRecord> EXPECT_FILE =
      new RpcMethod<>("catalog.call.expect-file.v1", SaveFileRecord.class, FileRecord.class);

  /// How far a verification is, said by who goes on with it.
  ///
  /// @param holder a node
  /// @param leaseMillis for how long nobody else may go on; 0: anybody may
  public record SaveVerification(String holder, long leaseMillis, Verification verification) {}

  public record LoadVerifications() {}

  public record Verifications(List<Verification> verifications) {
    public Verifications {
      verifications = List.copyOf(verifications);
    }
  }

  /// In the order of origin and path.
  ///
  /// @param afterOriginId null: from the beginning
  /// @param max 1 to 1000
  public record ListRotten(@Nullable String afterOriginId, @Nullable String afterPath, int max) {}

  private CatalogTreeVerificationContract() {}
}
