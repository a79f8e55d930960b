package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.authorization.AclCodec;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3ChangeAuditor;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.BucketListQuery;
import io.kintsugi.gateway.s3.protocol.ListResponseWriter;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3Region;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.TagSet;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Handles creating, listing and deleting buckets, and queries for their configuration.
public final class BucketHandlers {
  public static final String REGION_HEADER = "x-amz-bucket-region";

  private static final int MAX_DOCUMENT_BYTES = 64 * 1024;

  private final RuntimeEnvironment env;
  private final S3Region region;
  private final TreeBucketCache treeBuckets;
  private final S3ChangeAuditor audit;

  public BucketHandlers(
      RuntimeEnvironment env, S3Region region, TreeBucketCache treeBuckets, S3ChangeAuditor audit) {
    this.env = env;
    this.region = region;
    this.treeBuckets = treeBuckets;
    this.audit = audit;
  }

  public Future<Void> list(S3RequestContext context) {
    var query = BucketListQuery.parse(context.head());
    var candidates = AccessPolicy.candidateBuckets(context.authenticated().principal());
    return treeBuckets
        .load()
        .compose(_ -> env.bus().request(CatalogContract.LIST_BUCKETS, candidates))
        .compose(response -> {
          var xml = XmlWriter.document("ListAllMyBucketsResult");
          ListResponseWriter.writeOwner(xml, "Owner", context.authenticated().principal().user());
          var creationTimes = treeBuckets.creationTimes();
          for (var bucket : response.buckets()) {
            // Hide internal buckets. Their names start with a dot, which is invalid in S3.
            if (!bucket.name().startsWith(".")) {
              creationTimes.put(bucket.name(), bucket.created());
            }
          }
          context.exchange().access().retainListedBuckets(creationTimes.keySet());
          context
              .exchange()
              .respond(200, query.write(xml, creationTimes, region.reportedTo(context.head())));
          return Future.succeededFuture();
        });
  }

  public Future<Void> create(S3RequestContext context, S3Operation.CreateBucket create) {
    return requireOwner(context, create.bucket())
        .compose(_ -> BucketAccessHandlers.initialDocuments(env, context))
        .compose(accessDocuments ->
            BufferedRequestBody.read(env, context, MAX_DOCUMENT_BYTES, true)
                .compose(document ->
                    env.bus()
                        .request(
                            CatalogContract.CREATE_BUCKET,
                            new CatalogContract.CreateBucket(
                                create.bucket(),
                                null,
                                null,
                                parseLocation(context.head(), document),
                                initialDocuments(context, document, accessDocuments),
                                AccessPolicy.quotaOwner(context.authenticated().principal())))))
        .transform(created -> {
          if (created.succeeded()) {
            if (context.documents().exists()) {
              // The cache still had a deleted bucket, so this was taken for a repetition.
              audit.recordEnded(context, create, created);
            }
            respondCreated(context, create.bucket());
          } else if (isExistingBucket(created.cause())) {
            respondToRepeatedCreate(context, create.bucket(), region);
          } else {
            return Future.failedFuture(created.cause());
          }
          return Future.succeededFuture();
        });
  }

  private static boolean isExistingBucket(Throwable cause) {
    var failure = KintsugiException.from(cause);
    return failure.is(FailureCode.CONFLICT) && failure.is(FailureReason.BUCKET);
  }

  /// Responds to CreateBucket for an existing bucket or tree.
  ///
  /// In `us-east-1`, S3 reports success to the owner and resets the ACL. This succeeds only if
  /// there is nothing to reset or apply, and otherwise throws BucketAlreadyOwnedByYou.
  public static void respondToRepeatedCreate(
      S3RequestContext context, String bucket, S3Region region) {
    var user = context.authenticated().principal().user();
    var rules = context.exchange().access().rules();
    var privateAcl = AccessControlList.ownerOnly(user);
    var head = context.head();
    var requestedAcl = AclCodec.fromHeaders(head, user, user);
    boolean changesNothing =
        rules.owner().equals(user)
            && rules.acl().equals(privateAcl)
            && (requestedAcl == null || requestedAcl.equals(privateAcl))
            && head.header(BucketAccessHandlers.OWNERSHIP_HEADER) == null
            && !enablesObjectLock(context)
            && head.header("transfer-encoding") == null
            && head.headers().getOrDefault("content-length", "0").equals("0");
    if (!region.reportedTo(head).equals(S3Region.DEFAULT)
        || !context.documents().exists()
        || !changesNothing) {
      throw S3GatewayException.of(S3ErrorCode.BUCKET_ALREADY_OWNED_BY_YOU);
    }
    respondCreated(context, bucket);
  }

  private static void respondCreated(S3RequestContext context, String bucket) {
    context.exchange().respond(200, Map.of("Location", "/" + bucket));
  }

  private static boolean enablesObjectLock(S3RequestContext context) {
    return "true".equalsIgnoreCase(context.head().header("x-amz-bucket-object-lock-enabled"));
  }

  /// Returns the documents that a CreateBucket request asks for.
  private static Map<BucketDocumentKind, String> initialDocuments(
      S3RequestContext context, byte[] body, Map<BucketDocumentKind, String> accessDocuments) {
    var documents = new EnumMap<BucketDocumentKind, String>(BucketDocumentKind.class);
    documents.putAll(accessDocuments);
    var tags = TagSet.fromCreateBucket(body);
    if (!tags.isEmpty()) {
      documents.put(BucketDocumentKind.TAGGING, TaggingHandlers.toDocument(tags));
    }
    if (enablesObjectLock(context)) {
      documents.put(
          BucketDocumentKind.OBJECT_LOCK,
          StoredPolicyCodec.encode(new ObjectLockConfiguration(null)));
    }
    context.exchange().access().requireInitialDocuments(documents);
    return documents;
  }

  private @Nullable String parseLocation(S3RequestHead head, byte[] document) {
    var location = XmlRequestParser.parseLocation(document);
    if (location != null && !region.accepts(location)) {
      throw S3GatewayException.of(
          S3ErrorCode.ILLEGAL_LOCATION_CONSTRAINT,
          "The "
              + location
              + " location constraint is incompatible with the region "
              + region.reportedTo(head)
              + " of this endpoint.");
    }
    return location;
  }

  /// Tells a writer that the bucket exists instead of denying it, because clients such as rclone
  /// try to create the bucket before every upload.
  private Future<Void> requireOwner(S3RequestContext context, String bucket) {
    if (context.exchange().access().mayCreateBucket(bucket)) {
      return Future.succeededFuture();
    }
    return find(bucket)
        .transform(found -> {
          if (found.succeeded()) {
            throw S3GatewayException.of(S3ErrorCode.BUCKET_ALREADY_OWNED_BY_YOU);
          }
          var failure = KintsugiException.from(found.cause());
          throw failure.is(FailureCode.NOT_FOUND)
              ? AccessPolicy.denied(GrantLevel.OWNER, bucket)
              : failure;
        });
  }

  public Future<Void> head(S3RequestContext context, String bucket) {
    return find(bucket).onSuccess(_ -> respondToHead(context, region)).mapEmpty();
  }

  public Future<Void> getLocation(S3RequestContext context, String bucket) {
    return find(bucket).onSuccess(_ -> respondWithLocation(context, region)).mapEmpty();
  }

  public static void respondToHead(S3RequestContext context, S3Region region) {
    context.exchange().respond(200, Map.of(REGION_HEADER, region.reportedTo(context.head())));
  }

  public static void respondWithLocation(S3RequestContext context, S3Region region) {
    var name = region.reportedTo(context.head());
    var xml = XmlWriter.document("LocationConstraint");
    context.exchange().respond(200, name.equals(S3Region.DEFAULT) ? xml : xml.text(name));
  }

  public Future<Void> delete(S3RequestContext context, String bucket) {
    var principal = context.authenticated().principal();
    var request = new CatalogContract.DeleteBucket(bucket, AccessPolicy.quotaOwner(principal));
    return requireMayDropQuota(principal, bucket)
        .compose(_ -> env.bus().request(CatalogContract.DELETE_BUCKET, request))
        .onSuccess(_ -> context.exchange().respond(204))
        .mapEmpty();
  }

  private Future<?> requireMayDropQuota(Principal principal, String bucket) {
    if (AccessPolicy.allows(principal, Permission.ADMIN)) {
      return Future.succeededFuture();
    }
    return find(bucket)
        .map(found -> {
          AccessPolicy.requireNoQuotaToDrop(bucket, found.quota());
          return found;
        });
  }

  public Future<Void> getSetting(S3RequestContext context, S3Operation.GetBucketSetting get) {
    return find(get.bucket())
        .onSuccess(_ -> respondWithSetting(context.exchange(), get.setting()))
        .mapEmpty();
  }

  private Future<CatalogContract.Bucket> find(String bucket) {
    return env.bus().request(CatalogContract.GET_BUCKET, new CatalogContract.GetBucket(bucket));
  }

  public static void respondWithSetting(S3Exchange exchange, S3Operation.Setting setting) {
    var document = setting.rootElement();
    var notFoundError = setting.notFoundError();
    if (document == null) {
      exchange.fail(
          S3GatewayException.of(
              notFoundError == null ? S3ErrorCode.NOT_IMPLEMENTED : notFoundError));
      return;
    }
    var xml = XmlWriter.document(document);
    if (setting == S3Operation.Setting.REQUEST_PAYMENT) {
      xml.put("Payer", "BucketOwner");
    }
    exchange.respond(200, xml);
  }
}
