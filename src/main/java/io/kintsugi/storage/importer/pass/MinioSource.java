package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3HttpClient;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.IamImportContract;
import io.kintsugi.contract.access.IamImportContract.FollowIam;
import io.kintsugi.contract.access.IamImportContract.IamImportReport;
import io.kintsugi.contract.access.IamImportContract.IamItem;
import io.kintsugi.contract.access.IamImportContract.IamItemKind;
import io.kintsugi.contract.access.IamImportContract.IamItemOutcome;
import io.kintsugi.contract.access.IamImportContract.ImportIam;
import io.kintsugi.contract.access.IamImportContract.SourceLimits;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ListBucketClaims;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.move.SharedDisks.Drive;
import io.kintsugi.storage.importer.move.SharedDisks.SourceStorage;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.RunningUploads;
import io.kintsugi.storage.importer.source.SourceClient;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.jackson.DatabindCodec;
import java.io.IOException;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/// Reads what only MinIO's admin API tells: quotas and users. Kintsugi answers the former too.
final class MinioSource {
  private static final String PATH = "minio/admin/v3/";
  private static final int MAX_ARCHIVE_BYTES = 4 << 20;
  private static final int MAX_POLICY_CHARS = 4 << 20;

  /// Keeps a list within the length of a note.
  private static final int MAX_LISTED_CHARS = 400;

  private final PassContext pass;
  private final SourceClient server;
  private final Map<String, String> policies = new HashMap<>();
  private boolean detected;
  private long policyChars;

  MinioSource(PassContext pass, SourceClient server) {
    this.pass = pass;
    this.server = server;
  }

  /// Returns whether the source has turned out to be MinIO.
  boolean isDetected() {
    return detected;
  }

  /// Returns the bucket's limit in bytes, an empty text if it has none, or nothing if the key may
  /// not read it. Other servers are not asked, since the path would name a stranger's bucket.
  ///
  /// @param product the response's `Server` header, which a proxy may have replaced
  /// @param ignoresAcls whether the source lacks public access blocks, as MinIO does
  Future<Optional<String>> readQuota(String bucket, String product, boolean ignoresAcls) {
    detected |= product.startsWith("MinIO");
    if (!detected && !ignoresAcls && !product.startsWith("Kintsugi")) {
      return Future.succeededFuture(Optional.of(""));
    }
    var request = S3ClientRequest.get(PATH + "get-bucket-quota").withQuery("bucket", bucket);
    return pass.retry(() ->
        server
            .send(request, S3HttpClient.MAX_RESPONSE_BYTES)
            .map(response -> {
              var json = parseOrNull(response.body());
              detected |= ignoresAcls && json != null && (json.has("quota") || json.has("Code"));
              if (json != null && response.status() >= 500) {
                throw server.toFailure(response);
              }
              if (json == null || (!response.isSuccess() && !response.isNotFound())) {
                return json != null || detected ? Optional.<String>empty() : Optional.of("");
              }
              long bytes = Math.max(json.path("quota").asLong(), json.path("size").asLong());
              return Optional.of(bytes > 0 ? Long.toString(bytes) : "");
            }));
  }

  Future<Boolean> showsRunningUploads() {
    return pass.retry(() -> new RunningUploads(server, pass.env().clock()).areVisible());
  }

  /// Returns whether the source shows an upload to the bucket. If it cannot, the operator has
  /// accepted that risk for the finish.
  Future<Boolean> isReceiving(String bucket) {
    return detected
        ? pass.retry(() -> new RunningUploads(server, pass.env().clock()).exist(bucket))
        : Future.succeededFuture(false);
  }

  /// Returns the sizes of MinIO's drives, or nothing if the key may not read them.
  Future<Optional<SourceStorage>> readStorage() {
    return server
        .send(S3ClientRequest.get(PATH + "storageinfo"), MAX_ARCHIVE_BYTES)
        .compose(response -> pass.env().compute(() -> toStorage(parseOrNull(response.body()))))
        .otherwise(Optional.empty());
  }

  private static Optional<SourceStorage> toStorage(@Nullable JsonNode info) {
    if (info == null) {
      return Optional.empty();
    }
    var drives =
        info.path("Disks")
            .valueStream()
            .map(disk ->
                new Drive(disk.path("totalspace").asLong(), disk.path("availspace").asLong()))
            .filter(drive -> drive.totalBytes() > 0)
            .toList();
    int data = Math.max(1, info.at("/Backend/StandardSCData/0").asInt());
    int parity = Math.clamp(info.at("/Backend/StandardSCParity").asInt(), 0, data);
    return drives.isEmpty()
        ? Optional.empty()
        : Optional.of(new SourceStorage(drives, 1 + (double) parity / data));
  }

  private static @Nullable JsonNode parseOrNull(Buffer body) {
    try {
      return DatabindCodec.mapper().readTree(body.getBytes()) instanceof ObjectNode json
          ? json
          : null;
    } catch (IOException _) {
      return null;
    }
  }

  /// Remembers the policy that a bucket has, or that a dry run would give to it.
  void expectPolicy(String bucket, String policy) {
    policyChars += policy.length();
    if (policyChars <= MAX_POLICY_CHARS) {
      policies.put(bucket, policy);
    } else {
      note("The bucket policies are too large together, so rights were compared without some.");
    }
  }

  /// Applies what the source has revoked, and imports the users if that is wanted. A pass that does
  /// not write lists how their rights differ here.
  ///
  /// @param sourceKey the import's access key, which is usually that of the root user
  /// @param knownHere whether that key is this node's configured one
  Future<?> reviewUsers(List<String> buckets, String sourceKey, boolean knownHere) {
    boolean wanted = pass.row().source().users();
    if (wanted && !detected && !buckets.isEmpty()) {
      note("No users were imported, because the source is not MinIO.");
      return Future.succeededFuture();
    }
    if (!wanted && !detected) {
      return Future.succeededFuture();
    }
    var export = S3ClientRequest.get(PATH + "export-iam");
    if (!wanted && pass.writes()) {
      // Its users may have come with an earlier import. The verification reports a key that may not
      // read them.
      return server
          .send(export, MAX_ARCHIVE_BYTES)
          .map(server::requireSuccess)
          .compose(
              response ->
                  follow(response.body(), buckets)
                      .recover(cause ->
                          KintsugiException.from(cause).is(FailureCode.INVALID_REQUEST)
                              ? Future.succeededFuture()
                              : Future.failedFuture(cause)),
              _ -> Future.succeededFuture());
    }
    return SequentialFutures.forEach(pass.kind().compares() ? buckets : List.of(), this::loadPolicy)
        .compose(_ ->
            pass.retry(() -> server.send(export, MAX_ARCHIVE_BYTES).map(server::requireSuccess)))
        .compose(response ->
            follow(response.body(), buckets)
                .compose(_ -> importArchive(response.body(), buckets, sourceKey)))
        .onSuccess(report -> {
          if (!knownHere
              && !pass.writes()
              && report.items().stream().noneMatch(item -> item.name().equals(sourceKey))) {
            note(
                "MinIO's root user cannot sign requests here. To keep it, set KINTSUGI_S3_ACCESS_KEY and KINTSUGI_S3_SECRET_KEY to its credentials.");
          }
          report.items().forEach(item -> report(item, wanted));
          var keys = requireNonNullElse(report.keysOfSource(), List.<String>of());
          if (wanted) {
            pass.tally()
                .recordLeftOutUsers(
                    report.items().stream()
                        .filter(item -> isLeftOut(item) && !keys.contains(item.name()))
                        .map(IamItem::name)
                        .toList());
          }
          int longest = keys.stream().mapToInt(String::length).max().orElse(0);
          keys.stream()
              .gather(Gatherers.windowFixed(MAX_LISTED_CHARS / (longest + 2)))
              .forEach(some ->
                  note("Keys that this source has created here: " + String.join(", ", some)));
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (ImportFailures.issueOf(failure) == null || RetryPolicy.isRetryable(failure)) {
            return Future.failedFuture(cause);
          }
          pass.tally()
              .report(
                  wanted ? ImportIssueCode.UNREADABLE : ImportIssueCode.RIGHTS,
                  "",
                  null,
                  null,
                  "The users were neither imported nor compared, which needs the key of MinIO's root user. "
                      + failure.text());
          return Future.succeededFuture();
        });
  }

  /// A server that has lost all buckets of this import may have started without its drives, and
  /// then lacks its users for the same reason.
  private Future<Void> follow(Buffer zip, List<String> buckets) {
    if (!pass.writes() && !pass.isFinishing()) {
      return Future.succeededFuture();
    }
    return pass.request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(null))
        .compose(found -> {
          var imported =
              found.claims().stream()
                  .filter(claim -> claim.importId().equals(pass.row().id()))
                  .map(claim -> claim.bucket())
                  .toList();
          if (!imported.isEmpty() && imported.stream().noneMatch(Set.copyOf(buckets)::contains)) {
            note(
                "The source has none of the imported buckets, so no user or key was revoked here.");
            return Future.succeededFuture();
          }
          var archive = Base64.getEncoder().encodeToString(zip.getBytes());
          var request = new FollowIam(archive, sourceId(), pass.isFirst());
          return pass.request(IamImportContract.FOLLOW_IAM, request)
              .onSuccess(followed -> {
                followed.changes().forEach(this::note);
                followed.unmatchedKeys().forEach(this::reportUnmatched);
                followed.widerLdapGroups().forEach(this::reportWiderGroup);
              })
              .mapEmpty();
        });
  }

  /// Only the operator knows whether the key belongs to another server, so a finish needs consent.
  private void reportUnmatched(String accessKey) {
    reportWiderAccess(
        "key %1$s: It was imported and works here, but the source lacks it or has another secret. If it was revoked there, disable it here (`kintsugi keys disable %1$s`). If it belongs to another server, finish the import as it is (`--accept-risk wider-access`)."
            .formatted(accessKey));
  }

  private void reportWiderGroup(String group) {
    reportWiderAccess(
        "group %s: It allows more here than its directory group or person now has in MinIO, or lacks one of their Deny statements. Give it the same policies here, or finish the import as it is (`--accept-risk wider-access`)."
            .formatted(group));
  }

  private void reportWiderAccess(String message) {
    boolean fails =
        pass.kind().compares()
            && pass.isFinishing()
            && !pass.row().lastSearch().accepted().contains(Risk.WIDER_ACCESS);
    pass.tally()
        .report(
            fails ? ImportIssueCode.DIFFERENT : ImportIssueCode.RIGHTS, "", null, null, message);
  }

  private String sourceId() {
    return "import:" + pass.row().source().endpoint();
  }

  /// `--users` consents to the users that the source has at the start, for the imported buckets.
  private Future<IamImportReport> importArchive(
      Buffer zip, List<String> buckets, String sourceKey) {
    var archive = Base64.getEncoder().encodeToString(zip.getBytes());
    var source = pass.row().source();
    var creator = new Creator(Principal.ADMIN_USER, sourceId(), null);
    BiFunction<Boolean, SourceLimits, Future<IamImportReport>> run =
        (dryRun, limits) ->
            pass.request(
                IamImportContract.IMPORT_IAM,
                new ImportIam(
                    archive, sourceKey, dryRun, pass.writes() ? null : policies, creator, limits));
    boolean first = pass.isFirst();
    return run.apply(true, new SourceLimits(first || !source.users(), List.of(), List.of()))
        .compose(report -> {
          if (!source.users()
              || report.items().stream()
                  .noneMatch(item -> item.outcome() == IamItemOutcome.CREATED)) {
            return Future.succeededFuture(report);
          }
          var users =
              report.items().stream()
                  .filter(item -> item.kind() == IamItemKind.USER)
                  .map(item -> AccessSyntax.toUserName(item.name()))
                  .collect(Collectors.toSet());
          return new SourceLimitsReader(pass)
              .read(buckets, users)
              .compose(limits -> run.apply(!pass.writes(), limits))
              // Records the state from which later passes follow the new users.
              .compose(imported -> follow(zip, buckets).map(imported));
        });
  }

  private Future<?> loadPolicy(String bucket) {
    return pass.request(
            CatalogAttributeContract.GET_BUCKET_DOCUMENTS,
            new GetBucketDocuments(bucket, List.of(BucketDocumentKind.POLICY)))
        .onSuccess(stored ->
            Optional.ofNullable(stored.documents().get(BucketDocumentKind.POLICY))
                .ifPresent(policy -> expectPolicy(bucket, policy)))
        .recover(cause ->
            ImportFailures.isMissing(cause)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  /// A comparison creates nothing, so what it would create is missing.
  private boolean isLeftOut(IamItem item) {
    return (item.kind() == IamItemKind.USER || item.kind() == IamItemKind.KEY)
        && (item.outcome() == IamItemOutcome.SKIPPED
            || (item.outcome() == IamItemOutcome.CREATED && pass.kind().compares()));
  }

  /// Policies and groups matter only through the users who have them.
  private void report(IamItem item, boolean wanted) {
    if (item.kind() == IamItemKind.POLICY || item.kind() == IamItemKind.GROUP) {
      return;
    }
    var subject = item.kind().label() + " " + item.name() + ": ";
    if (item.outcome() == IamItemOutcome.SKIPPED) {
      note(subject + "It is not as in MinIO. " + String.join(" ", item.notes()));
    } else if (item.outcome() == IamItemOutcome.CREATED && !(wanted && !pass.kind().compares())) {
      note(
          subject
              + "It does not exist here, and loses all rights. Import the users too, or an archive of them.");
    } else if (!pass.writes()) {
      item.notes().forEach(text -> note(subject + text));
    }
  }

  private void note(String message) {
    pass.tally().report(ImportIssueCode.RIGHTS, "", null, null, message);
  }

  void close() {
    server.close();
  }
}
