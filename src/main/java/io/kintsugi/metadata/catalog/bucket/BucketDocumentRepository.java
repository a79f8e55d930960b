package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.common.authorization.AclGeneration;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.authorization.WiderRules;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.DocumentDigest;
import io.kintsugi.contract.catalog.CatalogAttributeContract.FindPublicObjects;
import io.kintsugi.contract.catalog.CatalogAttributeContract.FindUserReference;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.PublicObjects;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UserReference;
import io.kintsugi.contract.catalog.SiteClosure;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.BucketChanges.BucketDocumentSet;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.object.RetentionCap;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import io.kintsugi.metadata.catalog.quota.DocumentQuota;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.nio.charset.StandardCharsets;
import java.time.OffsetDateTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Stores the configuration documents of buckets and trees.
public final class BucketDocumentRepository {
  private static final int MAX_CONTENT_BYTES = 256 * 1024;

  /// Outlasts the documents that gateways have cached, with a margin for the commit.
  private static final double NAME_HOLD_SECONDS =
      CatalogAttributeContract.DOCUMENT_TTL.plusMillis(500).toMillis() / 1000.0;

  /// Returns no row for an unknown name. A bucket's expiry policy sorts after the global one.
  /// PostgreSQL knows the length of a text without reading it. Fails if a document is lost. Two
  /// former owners are enough to find one who is not the present owner.
  private static final String FIND =
      """
      SELECT n.name, found.*,
             (SELECT coalesce(revived_at, created) FROM bucket b WHERE b.name = n.name) AS named_at,
             ARRAY(SELECT f.owner FROM former_bucket_owner f WHERE f.name = n.name LIMIT 2) AS former_owners,
             (SELECT names_peers FROM site_bucket s WHERE s.name = n.name) AS names_peers,
             (SELECT is_replica_bucket(s.name) FROM site_bucket s WHERE s.name = n.name) AS replica,
             (SELECT site_closure(n.name) FROM site) AS closure
        FROM unnest($1::text[]) n (name), LATERAL (
        WITH owner AS (
          SELECT true AS regular FROM bucket WHERE name = n.name
          UNION ALL SELECT false FROM tree WHERE name = n.name)
        SELECT d.kind, d.digest, octet_length(d.content) AS size,
               CASE WHEN octet_length(d.content) <= $3 OR d.kind = ANY($2) THEN d.content END AS text,
               CASE WHEN d.kind = 'acl' THEN split_part(substr(d.content, 1, 300), ';', 1) END AS owner_name
          FROM owner LEFT JOIN bucket_document d ON d.bucket = n.name
        UNION ALL SELECT 'public-access-block', NULL, 0, '%s', NULL
          FROM owner, undecided_public_acl u WHERE u.name = n.name
        UNION ALL (
          SELECT 'lifecycle', p.rules_digest, octet_length(p.json),
                 CASE WHEN 'lifecycle' = ANY($2) THEN (p.json::jsonb - 'document')::text END, NULL
            FROM owner, policy p
           WHERE owner.regular AND p.rules_digest IS NOT NULL
             AND p.name IN ('retention', 'retention/' || n.name)
           ORDER BY p.name DESC LIMIT 1)) found
       WHERE require_bucket(n.name)
      """
          .formatted(PublicAccessBlock.INITIAL);

  private static final String FIND_PUBLIC =
      """
      SELECT FROM version WHERE bucket_id = (SELECT bucket_id FROM bucket WHERE name = $1)
         AND deleted_seq IS NULL AND public_acl_stamp(attributes) = $2
       ORDER BY bucket_id, public_acl_stamp(attributes) LIMIT 1
      """;

  private static final String INSERT =
      "INSERT INTO bucket_document (bucket, kind, content) VALUES ($1, $2, $3) ON CONFLICT (bucket, kind)";
  private static final String UPSERT = INSERT + " DO UPDATE SET content = excluded.content";
  private static final String INSERT_IF_ABSENT = INSERT + " DO NOTHING";
  private static final String LOCK_DOCUMENT =
      "SELECT content FROM bucket_document WHERE bucket = $1 AND kind = $2 FOR UPDATE";
  private static final String FIND_BLOCK =
      "SELECT content FROM bucket_document WHERE bucket = $1 AND kind = 'public-access-block'";

  private static final String DELETE_ALL =
      """
      WITH deleted AS (DELETE FROM bucket_document WHERE bucket = $1 RETURNING kind),
           released AS (DELETE FROM bucket_name_hold WHERE ctid IN (
             SELECT ctid FROM bucket_name_hold WHERE expires < now() FOR UPDATE SKIP LOCKED))
      INSERT INTO bucket_name_hold (bucket, expires)
      SELECT $1, clock_timestamp() + make_interval(secs => $2)
       WHERE EXISTS (SELECT FROM deleted) AND (SELECT count(*) FROM node) > 1
      """;

  private static final String AWAIT_NAME =
      "SELECT pg_sleep(least($2::float8, extract(epoch FROM expires - clock_timestamp())::float8))"
          + " FROM bucket_name_hold WHERE bucket = $1 ORDER BY expires DESC LIMIT 1";

  private final Database db;
  private final RequestBatcher<String, List<Row>> lookups =
      new RequestBatcher<>((_, names) -> findAll(names, List.of()));
  private final RetentionCap retentionCap;

  public BucketDocumentRepository(Database db, RetentionCap retentionCap) {
    this.retentionCap = retentionCap;
    this.db = db;
  }

  /// Concurrent lookups share one statement. Anonymous clients choose the names, and could
  /// otherwise occupy every connection with buckets that do not exist. A request for long texts
  /// runs apart, so that the cost of that statement does not depend on any tenant's documents.
  public Future<StoredBucketDocuments> get(GetBucketDocuments request) {
    var name = BucketRepository.requireStorableName(request.bucket());
    var found =
        request.kinds().isEmpty()
            ? lookups.submit("", name)
            : findAll(List.of(name), request.kinds()).map(List::getFirst);
    return found.map(rows -> toDocuments(request.bucket(), rows));
  }

  private static StoredBucketDocuments toDocuments(String bucket, List<Row> rows) {
    if (rows.isEmpty()) {
      throw CatalogErrors.bucketNotFound(bucket);
    }
    var owner = Principal.ADMIN_USER;
    var texts = new HashMap<BucketDocumentKind, String>();
    var digests = new HashMap<BucketDocumentKind, DocumentDigest>();
    for (var row : rows) {
      if (row.getString("kind") != null) {
        var kind = BucketDocumentKind.ofStoredName(row.getString("kind"));
        int sizeBytes = row.getInteger("size");
        if (sizeBytes > CatalogAttributeContract.MAX_SHORT_BYTES
            || kind == BucketDocumentKind.LIFECYCLE) {
          digests.put(kind, new DocumentDigest(row.getString("digest"), sizeBytes));
        }
        texts.compute(kind, (_, _) -> row.getString("text"));
        owner = Objects.requireNonNullElse(row.getString("owner_name"), owner);
      }
    }
    var first = rows.getFirst();
    var closure =
        first.getValue("closure") instanceof String name ? SiteClosure.valueOf(name) : null;
    return new StoredBucketDocuments(
        owner,
        texts,
        digests,
        first.getBoolean("names_peers"),
        first.getBoolean("replica"),
        closure,
        SqlRows.instantOrNull(first, "named_at"),
        !List.of(owner).containsAll(List.of(first.getArrayOfStrings("former_owners"))));
  }

  private Future<List<List<Row>>> findAll(List<String> names, List<BucketDocumentKind> kinds) {
    return db.query(
            FIND,
            names.stream().distinct().toArray(String[]::new),
            kinds.stream().map(BucketDocumentKind::storedName).toArray(String[]::new),
            CatalogAttributeContract.MAX_SHORT_BYTES)
        .map(rows -> {
          var byName = rows.stream().collect(Collectors.groupingBy(row -> row.getString(0)));
          return names.stream().map(name -> byName.getOrDefault(name, List.of())).toList();
        });
  }

  Future<PublicObjects> findPublicObjects(FindPublicObjects request) {
    return db.query(
            FIND_PUBLIC, BucketRepository.requireStorableName(request.bucket()), request.stamp())
        .map(rows -> new PublicObjects(rows.size() > 0));
  }

  /// An owner's entry in an ACL allows nothing, and so does not count.
  ///
  /// A policy may hold escapes and numbers that `jsonb` refuses. It is therefore read as one JSON
  /// string, which resolves only the escapes that could spell a name.
  public Future<UserReference> findReference(FindUserReference request) {
    return db.query(
            """
            SELECT 'the policy of ' || place FROM (
                     SELECT 'bucket ' || bucket, content FROM bucket_document WHERE kind = 'policy'
                     UNION ALL SELECT 'the deleted bucket ' || deleted_name, deleted_documents ->> 'policy'
                       FROM bucket WHERE deleted_name IS NOT NULL) policy (place, content),
                   regexp_replace(content, '\\\\(?!u00[2-7][0-9a-fA-F])', '', 'g') AS ascii_escaped,
                   replace(to_json(ascii_escaped)::text, '\\\\', '\\') AS quoted
             WHERE translate(lower((quoted::jsonb #>> '{}') COLLATE "C"), '+~', '--')
                   LIKE ANY (ARRAY['%"' || $1 || '"%', '%user/' || $1 || '"%', '%:' || $1 || ':root"%'])
            UNION ALL SELECT 'the ACL of bucket ' || bucket FROM bucket_document
             WHERE kind = 'acl' AND split_part(content, ';', 1) <> $1
               AND strpos(',' || split_part(content, ';', 2), ',' || $1 || '=') > 0
            UNION ALL SELECT 'the notification target ' || name FROM notification_target
             WHERE $1 = ANY (users)
            UNION ALL SELECT 'the storage class ' || name FROM storage_class WHERE $1 = ANY (users)
            UNION ALL SELECT 'the ACL of object ' || key FROM version
             WHERE (deleted_seq IS NULL OR retained) AND attributes ->> 'owner' IS DISTINCT FROM $1
               AND strpos(',' || (attributes ->> 'acl'), ',' || $1 || '=') > 0
            UNION ALL SELECT 'the ACL of the open upload of ' || key FROM upload
             WHERE state = 'open' AND attributes ->> 'owner' IS DISTINCT FROM $1
               AND strpos(',' || (attributes ->> 'acl'), ',' || $1 || '=') > 0
            LIMIT 1
            """,
            request.user())
        .map(rows ->
            new UserReference(rows.size() == 0 ? null : rows.iterator().next().getString(0)));
  }

  Future<EmptyResponse> set(SetBucketDocument request, DerivedDocuments derived) {
    var name = BucketRepository.requireStorableName(request.bucket());
    var content = request.content();
    requireValid(request.kind(), content);
    if (request.kind() == BucketDocumentKind.OBJECT_LOCK && content != null) {
      retentionCap.requireDefault(StoredPolicyCodec.decodeObjectLock(content));
    }
    var kind = request.kind().storedName();
    var expected =
        PublicAccessBlock.INITIAL.equals(request.expectedContent())
            ? ""
            : request.expectedContent();
    return db.inTransaction(tx ->
            derived
                .plan(tx, request)
                .compose(changes -> lockOwner(tx, name, request.kind()).map(changes))
                .compose(changes -> DocumentQuota.requireRoom(tx, name, kind, content).map(changes))
                .compose(changes -> markWidening(tx, derived.env(), request, changes))
                .compose(changes -> applyAndLog(tx, changes, kind, expected)))
        .map(_ -> new EmptyResponse());
  }

  /// Marks the requested change among `changes`, and its bucket, if it widens access.
  private static Future<List<BucketDocumentSet>> markWidening(
      SqlConnection tx,
      RuntimeEnvironment env,
      SetBucketDocument request,
      List<BucketDocumentSet> changes) {
    var kind = request.kind().storedName();
    var bucket = request.bucket();
    var before = Database.run(tx, LOCK_DOCUMENT, bucket, kind);
    var block = Database.run(tx, FIND_BLOCK, bucket);
    return Future.all(before, block)
        .compose(_ ->
            env.compute(() ->
                WiderRules.widens(
                    bucket,
                    request.kind(),
                    contentOf(before.result()),
                    request.content(),
                    contentOf(block.result()))))
        .map(wider ->
            changes.stream()
                .map(each -> each.wideningIf(wider && each.kind().equals(kind)))
                .toList())
        .compose(marked ->
            SequentialFutures.forEach(marked, change -> recordWidening(tx, change, null))
                .map(marked));
  }

  private static @Nullable String contentOf(RowSet<Row> rows) {
    return rows.size() == 0 ? null : rows.iterator().next().getString(0);
  }

  /// Notes the time of a change that widens access, for later restores.
  ///
  /// @param at null for the time of the transaction, which the journal gets too
  public static Future<?> recordWidening(
      SqlConnection tx, BucketDocumentSet change, @Nullable OffsetDateTime at) {
    var sql = "UPDATE bucket SET access_widened = coalesce($2, now()) WHERE name = $1";
    return change.widens() == null
        ? Future.succeededFuture()
        : Database.run(tx, sql, change.bucket(), at);
  }

  /// @param expected what the document of this kind must be at present, unless it is null
  private static Future<?> applyAndLog(
      SqlConnection tx, List<BucketDocumentSet> changes, String kind, @Nullable String expected) {
    var sequencer = new ChangeSequencer();
    return SequentialFutures.forEach(
            changes,
            change ->
                applyIfUnchanged(tx, change, change.kind().equals(kind) ? expected : null)
                    .map(rows ->
                        rows.rowCount() == 0
                            ? 0
                            : sequencer.addChange(ChangeKind.BUCKET_DOCUMENT_SET, change)))
        .compose(_ -> sequencer.isEmpty() ? Future.<Long>succeededFuture() : sequencer.append(tx));
  }

  /// An absent row cannot be locked, so a new document is inserted only if no other transaction was
  /// faster.
  private static Future<RowSet<Row>> applyIfUnchanged(
      SqlConnection tx, BucketDocumentSet change, @Nullable String expected) {
    if (expected == null) {
      return apply(tx, change);
    }
    var bucket = change.bucket();
    if (expected.isEmpty() && change.content() != null) {
      return Database.run(tx, INSERT_IF_ABSENT, bucket, change.kind(), change.content())
          .map(rows -> requireUnchanged(rows.rowCount() > 0, change, rows));
    }
    return Database.run(tx, LOCK_DOCUMENT, bucket, change.kind())
        .compose(rows -> {
          var present = rows.size() == 0 ? "" : rows.iterator().next().getString(0);
          requireUnchanged(present.equals(expected), change, rows);
          return rows.size() == 0 ? Future.succeededFuture(rows) : apply(tx, change);
        });
  }

  private static RowSet<Row> requireUnchanged(
      boolean unchanged, BucketDocumentSet change, RowSet<Row> rows) {
    if (!unchanged) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "Cannot change the %s of %s: it was modified concurrently"
              .formatted(change.kind(), change.bucket()));
    }
    return rows;
  }

  /// Keeps the bucket or tree from being deleted, so that no document outlives it, and from
  /// changing its versioning mode.
  private static Future<?> lockOwner(SqlConnection tx, String name, BucketDocumentKind kind) {
    var buckets = ObjectRowMapper.lockBucket(tx, name);
    var trees = Database.run(tx, "SELECT FROM tree WHERE name = $1 FOR KEY SHARE", name);
    return Future.all(buckets, trees)
        .compose(_ -> {
          var bucket = buckets.result().get(name);
          if (bucket == null && trees.result().size() == 0) {
            throw CatalogErrors.bucketNotFound(name);
          }
          if (bucket != null) {
            bucket.fence().require(name, /* byReplication= */ false);
          }
          if (kind == BucketDocumentKind.OBJECT_LOCK
              && (bucket == null || bucket.versioning() != VersioningMode.ENABLED)) {
            throw KintsugiException.conflict(
                "Cannot enable Object Lock on bucket " + name + ": enable versioning first",
                FailureReason.BUCKET_STATE);
          }
          return kind == BucketDocumentKind.POLICY
              ? adoptNames(tx, name)
              : Future.succeededFuture();
        });
  }

  /// From now on, the policy and the ACLs of a former replica bucket name this site's users, and it
  /// is no longer closed.
  static Future<Void> adoptNames(SqlConnection tx, String bucket) {
    var sql =
        "UPDATE site_bucket SET names_peers = NULL, closed = false"
            + " WHERE name = $1 AND names_peers IS NOT NULL AND NOT is_replica_bucket(name)";
    return Database.run(tx, sql, bucket).mapEmpty();
  }

  /// Fails if the bucket has Object Lock. The caller holds the bucket's exclusive lock.
  static Future<?> requireSuspendable(SqlConnection tx, String bucket) {
    var sql = "SELECT FROM bucket_document WHERE bucket = $1 AND kind = 'object-lock'";
    var problem = "Cannot suspend the versioning of bucket " + bucket + ": it has Object Lock";
    return BucketRepository.failIf(
        tx, sql, bucket, KintsugiException.conflict(problem, FailureReason.BUCKET_STATE));
  }

  public static Future<RowSet<Row>> apply(SqlConnection tx, BucketDocumentSet change) {
    var kind = change.kind();
    return change.content() == null
        ? Database.run(
            tx,
            "DELETE FROM bucket_document WHERE bucket = $1 AND kind = $2",
            change.bucket(),
            kind)
        : Database.run(tx, UPSERT, change.bucket(), kind, change.content());
  }

  public static Future<?> insertAll(
      SqlConnection tx, String bucket, Map<String, String> documents) {
    return Future.all(
        documents.entrySet().stream()
            .map(
                entry -> apply(tx, new BucketDocumentSet(bucket, entry.getKey(), entry.getValue())))
            .toList());
  }

  /// Deletes the documents of a deleted bucket or tree. In a cluster, the name stays reserved until
  /// every node has dropped them from its cache, even if the event does not reach it.
  public static Future<?> deleteAll(SqlConnection tx, String bucket) {
    return Database.run(tx, DELETE_ALL, bucket, NAME_HOLD_SECONDS);
  }

  /// Delays the creation of a bucket or tree while its name is reserved by [#deleteAll].
  public static Future<?> awaitNameReleased(SqlConnection tx, String bucket) {
    return Database.run(tx, AWAIT_NAME, bucket, NAME_HOLD_SECONDS);
  }

  static void requireValid(BucketDocumentKind kind, @Nullable String content) {
    if (kind == BucketDocumentKind.LIFECYCLE) {
      throw KintsugiException.invalid("Lifecycle rules are changed through the expiry policy");
    }
    if (kind == BucketDocumentKind.ACL_GENERATION
        && content != null
        && !AclGeneration.isId(content)) {
      throw KintsugiException.invalid("The ACL generation must be a hexadecimal number");
    }
    if (kind == BucketDocumentKind.OBJECT_LOCK) {
      if (content == null) {
        throw KintsugiException.invalid("Object Lock cannot be disabled");
      }
      // Every commit parses this document, so a malformed one would fail entire batches.
      StoredPolicyCodec.decodeObjectLock(content);
    }
    SqlIds.requireText("document", content);
    if (content != null && content.getBytes(StandardCharsets.UTF_8).length > MAX_CONTENT_BYTES) {
      throw KintsugiException.invalid(
          "A bucket document is limited to " + MAX_CONTENT_BYTES + " bytes");
    }
  }
}
