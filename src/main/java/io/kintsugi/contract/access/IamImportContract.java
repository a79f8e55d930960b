package io.kintsugi.contract.access;

import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bus API for the import of the archive that `mc admin cluster iam export` writes.
public final class IamImportContract {
  private static final long TIMEOUT_MILLIS = 55_000;

  /// Adds what is missing in one transaction, and changes nothing that exists. Can be repeated.
  /// Fails with INVALID_REQUEST if the archive is malformed or exceeds a limit.
  public static final RpcMethod<ImportIam, IamImportReport> IMPORT_IAM =
      new RpcMethod<>(
          "access.call.import-iam.v1", ImportIam.class, IamImportReport.class, TIMEOUT_MILLIS);

  /// Takes from the users and keys of a source what they have lost there, in one transaction. Adds
  /// no right. Can be repeated, and fails like [#IMPORT_IAM].
  public static final RpcMethod<FollowIam, FollowedIam> FOLLOW_IAM =
      new RpcMethod<>(
          "access.call.follow-iam.v1", FollowIam.class, FollowedIam.class, TIMEOUT_MILLIS);

  /// The complete archive that a source has just sent.
  ///
  /// @param source the credential id with which it creates keys
  public record FollowIam(String archive, String source, boolean firstPass) {
    @Override
    public String toString() {
      return "FollowIam[" + source + "]";
    }
  }

  /// Describes each change in a sentence.
  ///
  /// @param unmatchedKeys those from an archive of an unknown server that work here, but not with
  ///   the same secret at the source
  /// @param widerLdapGroups the groups here that stand for a DN, and allow more than it has there
  public record FollowedIam(
      List<String> changes, List<String> unmatchedKeys, List<String> widerLdapGroups) {
    public FollowedIam {
      widerLdapGroups = List.copyOf(widerLdapGroups);
      changes = List.copyOf(changes);
      unmatchedKeys = List.copyOf(unmatchedKeys);
    }
  }

  /// An archive to import.
  ///
  /// @param archive the ZIP file in Base64
  /// @param rootUser the name of MinIO's root user, whose service accounts are otherwise skipped
  /// @param bucketPolicies the policies here by bucket, if the notes are to list each decision that
  ///   differs from MinIO's
  /// @param limits null if an administrator has supplied the archive, and so vouches for it
  public record ImportIam(
      String archive,
      @Nullable String rootUser,
      boolean dryRun,
      @Nullable Map<String, String> bucketPolicies,
      @Nullable Creator creator,
      @Nullable SourceLimits limits) {

    @Override
    public String toString() {
      return "ImportIam[dryRun=" + dryRun + "]";
    }
  }

  /// What an archive may create that a source server has sent.
  ///
  /// @param mayAdd false to create nothing
  /// @param otherBuckets the buckets and trees outside the import, which no new key may reach
  /// @param namedUsers the names to which those buckets give rights, which no new user may take
  public record SourceLimits(boolean mayAdd, List<String> otherBuckets, List<String> namedUsers) {
    public SourceLimits {
      otherBuckets = List.copyOf(otherBuckets);
      namedUsers = List.copyOf(namedUsers);
    }
  }

  public enum IamItemKind implements LabeledEnum {
    POLICY,
    GROUP,
    USER,
    KEY,
    /// Policies for a user or group of an external identity provider.
    MAPPING
  }

  public enum IamItemOutcome implements LabeledEnum {
    CREATED,
    /// It exists already, as the archive describes it.
    UNCHANGED,
    SKIPPED
  }

  /// The result for one item of the archive.
  ///
  /// @param name as in the archive
  /// @param notes why it was skipped, or how it differs from the original
  public record IamItem(IamItemKind kind, String name, IamItemOutcome outcome, List<String> notes) {
    public IamItem {
      notes = List.copyOf(notes);
    }
  }

  /// The result of an import.
  ///
  /// @param keysOfSource the working keys that the same source has created, now or earlier
  public record IamImportReport(List<IamItem> items, @Nullable List<String> keysOfSource) {
    public IamImportReport {
      items = List.copyOf(items);
      keysOfSource = keysOfSource == null ? null : List.copyOf(keysOfSource);
    }
  }

  private IamImportContract() {}
}
