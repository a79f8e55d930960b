package io.kintsugi.contract.catalog;

import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the configuration documents of buckets and the attributes of object versions.
public final class CatalogAttributeContract {
  /// Finds a bucket policy, an ACL or a notification target that may give a right to a user's name.
  /// Reads every version.
  public static final RpcMethod<FindUserReference, UserReference> FIND_USER_REFERENCE =
      new RpcMethod<>(
          "catalog.call.find-user-reference.v1", FindUserReference.class, UserReference.class);

  /// Takes from the names of removed users what a replica still has of them: entries in ACLs, and
  /// buckets that are deleted or closed. Each call handles one page of the versions. Idempotent.
  public static final RpcMethod<ClearUserNames, ClearedPage> CLEAR_USER_NAMES =
      new RpcMethod<>("catalog.call.clear-user-names.v1", ClearUserNames.class, ClearedPage.class);

  /// Finds out whether an ACL makes some version in a bucket public.
  public static final RpcMethod<FindPublicObjects, PublicObjects> FIND_PUBLIC_OBJECTS =
      new RpcMethod<>(
          "catalog.call.find-public-objects.v1", FindPublicObjects.class, PublicObjects.class);

  /// Finds out whether an object in a bucket would escape a policy by lacking its source's tags.
  public static final RpcMethod<CheckCopyTags, CopyTagsChecked> CHECK_COPY_TAGS =
      new RpcMethod<>(
          "catalog.call.check-copy-tags.v1", CheckCopyTags.class, CopyTagsChecked.class);

  /// How long a gateway may use documents after it began to load them.
  public static final Duration DOCUMENT_TTL = Duration.ofSeconds(1);

  /// The longest document that every lookup carries. Only a policy, an ACL, tags and CORS and
  /// lifecycle rules can be longer.
  public static final int MAX_SHORT_BYTES = 256;

  /// Published after a document was set or removed, or its bucket was deleted.
  public static final Topic<BucketDocumentsChanged> BUCKET_DOCUMENTS_CHANGED =
      new Topic<>("catalog.event.bucket-documents-changed.v1", BucketDocumentsChanged.class);

  /// Makes every S3 gateway instance of this node drop the bucket's cached documents. Unlike the
  /// event, it is acknowledged, so a change can take effect before its response is sent. An
  /// instance that does not answer in time has nothing left to drop: its entry has expired by then.
  public static final RpcMethod<BucketDocumentsChanged, EmptyResponse> INVALIDATE_BUCKET_DOCUMENTS =
      new RpcMethod<>(
              "s3.call.invalidate-bucket-documents.v1",
              BucketDocumentsChanged.class,
              EmptyResponse.class,
              DOCUMENT_TTL.toMillis())
          .allLocal();

  public static final RpcMethod<GetBucketDocuments, StoredBucketDocuments> GET_BUCKET_DOCUMENTS =
      new RpcMethod<>(
          "catalog.call.get-bucket-documents.v1",
          GetBucketDocuments.class,
          StoredBucketDocuments.class);
  public static final RpcMethod<SetBucketDocument, EmptyResponse> SET_BUCKET_DOCUMENT =
      new RpcMethod<>(
          "catalog.call.set-bucket-document.v1", SetBucketDocument.class, EmptyResponse.class);
  public static final RpcMethod<UpdateVersionAttributes, ObjectHead> UPDATE_VERSION_ATTRIBUTES =
      new RpcMethod<>(
          "catalog.call.update-version-attributes.v1",
          UpdateVersionAttributes.class,
          ObjectHead.class);

  public record BucketDocumentsChanged(String bucket) {}

  /// Describes all documents of a bucket or tree. Fails with NOT_FOUND (`what=bucket`).
  ///
  /// @param kinds the documents whose text is wanted even if it is long
  public record GetBucketDocuments(String bucket, List<BucketDocumentKind> kinds) {
    public GetBucketDocuments {
      kinds = List.copyOf(kinds);
    }

    public GetBucketDocuments(String bucket) {
      this(bucket, List.of());
    }
  }

  /// The result of [GetBucketDocuments].
  ///
  /// @param documents the texts that are short or were asked for
  /// @param digests those of the lifecycle rules and of the documents over [#MAX_SHORT_BYTES]
  /// @param namesPeers true if the policy and the ACLs name the users of another site, false if
  ///   only the object ACLs that it wrote do, and otherwise null
  /// @param replica true while the bucket follows another site
  /// @param closure null if replication keeps nobody out
  /// @param namedAt when the bucket got its name, or null for a tree
  /// @param hadAnotherOwner true if a deleted bucket or tree of this name belonged to another user
  public record StoredBucketDocuments(
      String owner,
      Map<BucketDocumentKind, String> documents,
      Map<BucketDocumentKind, DocumentDigest> digests,
      @Nullable Boolean namesPeers,
      @Nullable Boolean replica,
      @Nullable SiteClosure closure,
      @Nullable Instant namedAt,
      @Nullable Boolean hadAnotherOwner) {
    public StoredBucketDocuments {
      documents = Map.copyOf(documents);
      digests = Map.copyOf(digests);
    }

    public StoredBucketDocuments(
        String owner,
        Map<BucketDocumentKind, String> documents,
        Map<BucketDocumentKind, DocumentDigest> digests,
        @Nullable Boolean namesPeers,
        @Nullable Boolean replica) {
      this(owner, documents, digests, namesPeers, replica, null, null, false);
    }
  }

  public record DocumentDigest(String sha256, int sizeBytes) {}

  /// Replaces one document of a bucket or tree. Fails with NOT_FOUND (`what=bucket`). The Object
  /// Lock document cannot be removed, and setting it fails with CONFLICT (`what=bucket-state`)
  /// unless versioning is enabled.
  ///
  /// @param content at most 256 KiB, or null to remove the document
  /// @param expectedContent unless null, the request fails with PRECONDITION_FAILED if the present
  ///   document differs. The empty string stands for an absent one.
  /// @param byClient whether a client has asked for it. Its policy opens a restored bucket that is
  ///   closed, which one from an import or a backup does not.
  public record SetBucketDocument(
      String bucket,
      BucketDocumentKind kind,
      @Nullable String content,
      @Nullable String expectedContent,
      boolean byClient) {
    public SetBucketDocument(
        String bucket,
        BucketDocumentKind kind,
        @Nullable String content,
        @Nullable String expectedContent) {
      this(bucket, kind, content, expectedContent, false);
    }

    public SetBucketDocument(String bucket, BucketDocumentKind kind, @Nullable String content) {
      this(bucket, kind, content, null);
    }
  }

  /// Changes attributes of a version and returns the result. Fails like
  /// [CatalogContract.FindObject].
  ///
  /// @param versionId null for the current version
  /// @param removedPrefixes attributes whose name starts with one of these are removed first
  /// @param values the attributes to add or replace
  /// @param bypassGovernance whether the caller may weaken a governance retention. Weakening a
  ///   retention otherwise fails with FORBIDDEN.
  public record UpdateVersionAttributes(
      String bucket,
      String key,
      @Nullable String versionId,
      List<String> removedPrefixes,
      Map<String, String> values,
      boolean bypassGovernance) {
    public UpdateVersionAttributes {
      removedPrefixes = List.copyOf(removedPrefixes);
      values = Map.copyOf(values);
    }

    public UpdateVersionAttributes(
        String bucket,
        String key,
        @Nullable String versionId,
        List<String> removedPrefixes,
        Map<String, String> values) {
      this(bucket, key, versionId, removedPrefixes, values, false);
    }

    public Map<String, String> applyTo(Map<String, String> attributes) {
      var updated = new HashMap<>(attributes);
      updated.keySet().removeIf(name -> removedPrefixes.stream().anyMatch(name::startsWith));
      updated.putAll(values);
      return updated;
    }
  }

  /// The stamp is that of the ACL generation whose public entries apply.
  public record FindPublicObjects(String bucket, String stamp) {}

  public record PublicObjects(boolean exist) {}

  /// The former tags are those that a rejoin has kept for the source.
  public record CheckCopyTags(
      String bucket,
      Map<String, String> tags,
      Map<String, String> sourceTags,
      List<Map<String, String>> formerTags) {}

  public record CopyTagsChecked(boolean lacksRestriction) {}

  /// Asks for one page.
  ///
  /// @param after null for the first one
  public record ClearUserNames(List<String> users, @Nullable String after) {
    public ClearUserNames {
      users = List.copyOf(users);
    }
  }

  /// Where the next page starts; null if the names are clear.
  public record ClearedPage(@Nullable String next) {}

  public record FindUserReference(String user) {}

  /// What refers to a user, such as `bucket photos`; null if nothing does.
  public record UserReference(@Nullable String place) {}

  private CatalogAttributeContract() {}
}
