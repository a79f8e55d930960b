package io.kintsugi.storage.importer.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3ClientResponse;
import io.kintsugi.common.s3client.S3HttpClient;
import io.kintsugi.common.s3client.S3PulledBody;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Reads one bucket of a source. It sends only GET and HEAD requests.
public final class SourceBucket {
  private static final int MAX_SETTING_BYTES = 512 << 10;

  /// Many keys are looked up at once, so larger listings are fetched one at a time.
  private static final int SMALL_LISTING_BYTES = 256 << 10;

  private static final int PAGE_VERSIONS = 1_000;

  /// The statuses with which servers say that they have no such setting, or no such feature.
  private static final Set<Integer> ABSENT = Set.of(400, 404, 405, 501);

  /// A setting's document.
  ///
  /// @param text null if there is none
  /// @param supported false if the source lacks the feature
  public record Setting(@Nullable String text, boolean supported) {}

  /// A response whose body has not been read. The caller must read or close it.
  public record Download(S3ClientResponse response, S3PulledBody body) {
    public void close() {
      body.abort(KintsugiException.cancelled("The download was abandoned"));
    }
  }

  private final RuntimeEnvironment env;
  private final SourceClient client;
  private final String prefix;
  private final TaskLimiter largeListings = new TaskLimiter(1);
  private boolean versioned;
  private boolean locking;
  private boolean listsVersions = true;
  private boolean tagsReadable;
  private String product = "";

  public SourceBucket(RuntimeEnvironment env, SourceClient client) {
    this(env, client, "");
  }

  /// @param prefix limits the listings
  SourceBucket(RuntimeEnvironment env, SourceClient client, String prefix) {
    this.env = env;
    this.client = client;
    this.prefix = prefix;
  }

  /// Returns the means to change this bucket, which only a move may use.
  public SourceWriter writer() {
    return new SourceWriter(env, client);
  }

  private S3ClientRequest withinPrefix() {
    var request = S3ClientRequest.get("").withQuery("encoding-type", "url");
    return prefix.isEmpty() ? request : request.withQuery("prefix", prefix);
  }

  /// A move must not delete what was not asked for, even if the source lists it.
  private SourceDocuments.ListingPage requirePrefix(SourceDocuments.ListingPage page) {
    if (!page.versions().stream().allMatch(version -> version.key().startsWith(prefix))) {
      throw SourceDocuments.invalid("it lists keys outside the prefix");
    }
    return page;
  }

  /// Adapts later requests to the bucket's settings.
  public void configure(boolean hasVersioning, boolean hasObjectLock) {
    versioned = hasVersioning;
    locking = hasObjectLock;
  }

  /// Returns the `Server` header of the last setting that was read.
  public String product() {
    return product;
  }

  public boolean isVersioned() {
    return versioned;
  }

  /// Fails unless the bucket can be listed.
  public Future<?> probe() {
    var request = withinPrefix().withQuery("list-type", "2").withQuery("max-keys", "1");
    return list(request, false, SMALL_LISTING_BYTES);
  }

  /// Reads a setting of the bucket by its query parameter.
  ///
  /// @param root the name of the document's root element, or null for JSON
  public Future<Setting> readSetting(String name, @Nullable String root) {
    return client
        .send(S3ClientRequest.get("").withQuery(name, ""), MAX_SETTING_BYTES)
        .compose(response -> {
          product = response.header("server");
          if (ABSENT.contains(response.status())
              && !SourceClient.errorCode(response).equals("NoSuchBucket")) {
            return Future.succeededFuture(new Setting(null, response.isNotFound()));
          }
          var body = client.requireSuccess(response).body();
          var text = body.toString(UTF_8).strip();
          // A server that does not know the parameter lists the bucket.
          return env.compute(() ->
              !text.isEmpty()
                      && (root == null
                          ? text.startsWith("{")
                          : SourceDocuments.parse(body).root().equals(root))
                  ? new Setting(text, true)
                  : new Setting(null, false));
        });
  }

  /// Lists the versions after a key, or the objects of a server that has no versions.
  ///
  /// @param next the parameters from the previous page, or null
  public Future<SourceDocuments.ListingPage> listPage(
      String afterKey, @Nullable Map<String, String> next) {
    var request = withinPrefix();
    request =
        listsVersions ? request.withQuery("versions", "") : request.withQuery("list-type", "2");
    if (next != null) {
      request = request.withQuery(next);
    } else if (!afterKey.isEmpty()) {
      request = request.withQuery(listsVersions ? "key-marker" : "start-after", afterKey);
    }
    return list(request, listsVersions, S3HttpClient.MAX_LISTING_BYTES)
        .map(this::requirePrefix)
        .recover(cause -> {
          if (versioned
              || !listsVersions
              || next != null
              || !hasStatus(cause, 400, 403, 405, 501)) {
            return Future.failedFuture(cause);
          }
          listsVersions = false;
          return listPage(afterKey, null);
        });
  }

  /// Lists the versions of one key, newest first. Returns none if there are more than a page holds.
  public Future<List<SourceVersion>> listKey(String key) {
    var request =
        S3ClientRequest.get("")
            .withQuery(Map.of("encoding-type", "url", "versions", "", "prefix", key));
    return listPastEmptyPages(request, Map.of(), new HistoryAssembler(""))
        .map(page -> {
          var versions =
              page.versions().stream().filter(version -> version.key().equals(key)).toList();
          return versions.size() > PAGE_VERSIONS
                  || (page.next() != null && versions.size() == page.versions().size())
              ? List.of()
              : versions.stream().map(version -> version.withKey(key)).toList();
        });
  }

  /// @param progress fails once the listing counts as endless
  private Future<SourceDocuments.ListingPage> listPastEmptyPages(
      S3ClientRequest first, Map<String, String> markers, HistoryAssembler progress) {
    var request = first.withQuery(markers);
    return list(request, true, SMALL_LISTING_BYTES)
        .recover(_ -> largeListings.run(() -> list(request, true, S3HttpClient.MAX_LISTING_BYTES)))
        .compose(page -> {
          var next = page.next();
          if (next == null || !page.versions().isEmpty()) {
            return Future.succeededFuture(page);
          }
          var _ = progress.add(page);
          return listPastEmptyPages(first, next, progress);
        });
  }

  /// Returns a version or delete marker of a key, or with a null id the current one. Its time is in
  /// whole seconds.
  public Future<Optional<SourceVersion>> find(String key, @Nullable String versionId) {
    var request = S3ClientRequest.head(key);
    return client
        .send(versionId == null ? request : addressed(request, versionId), 0)
        .map(response -> {
          boolean marker = response.header("x-amz-delete-marker").equals("true");
          if (response.isNotFound() && !marker) {
            return Optional.empty();
          }
          var id = versionId == null ? response.header("x-amz-version-id") : versionId;
          var time = response.lastModified();
          return Optional.of(
              new SourceVersion(
                  key,
                  id.isEmpty() ? SourceVersion.NULL_ID : id,
                  marker ? 0 : client.requireSuccess(response).contentLength(),
                  marker ? null : SourceVersion.normalizeEtag(response.etag()),
                  time.equals(Instant.EPOCH)
                      ? env.clock().instant().truncatedTo(ChronoUnit.SECONDS)
                      : time,
                  versionId == null));
        });
  }

  public static boolean hasStatus(Throwable cause, int... statuses) {
    var actual = KintsugiException.from(cause).detail(SourceClient.STATUS);
    return IntStream.of(statuses).anyMatch(status -> Integer.toString(status).equals(actual));
  }

  private Future<SourceDocuments.ListingPage> list(
      S3ClientRequest request, boolean withVersions, int maxBytes) {
    return client
        .send(request, maxBytes)
        .compose(response ->
            env.compute(() ->
                SourceDocuments.listing(client.requireSuccess(response).body(), withVersions)));
  }

  private S3ClientRequest addressed(S3ClientRequest request, String versionId) {
    return versioned || !versionId.equals(SourceVersion.NULL_ID)
        ? request.withQuery("versionId", versionId)
        : request;
  }

  /// @param part the number of a part, or 0 for the whole version
  private S3ClientRequest select(S3ClientRequest request, SourceVersion version, int part) {
    var selected = addressed(request, version.id());
    return part == 0
        ? selected.withHeader("x-amz-checksum-mode", "ENABLED")
        : selected.withQuery("partNumber", Integer.toString(part));
  }

  public Future<S3ClientResponse> head(SourceVersion version, int part) {
    var request = select(S3ClientRequest.head(version.key()), version, part);
    return client
        .send(request, 0)
        .compose(response ->
            isUnpacked(response, version, part)
                .compose(unpacked ->
                    unpacked
                        ? client.send(request.acceptingGzip(), 0)
                        : Future.succeededFuture(response)))
        .map(response -> requireListedVersion(response, version, part));
  }

  public Future<Download> get(SourceVersion version, int part) {
    var request = select(S3ClientRequest.get(version.key()), version, part);
    return client
        .pull(request)
        .compose(pulled ->
            isUnpacked(pulled.response(), version, part)
                .onFailure(cause -> abort(pulled, cause))
                .compose(unpacked -> {
                  if (!unpacked) {
                    return Future.succeededFuture(pulled);
                  }
                  abort(pulled, KintsugiException.cancelled("The source has unpacked the object"));
                  return client.pull(request.acceptingGzip());
                }))
        .map(pulled -> {
          try {
            return new Download(
                requireListedVersion(pulled.response(), version, part),
                requireNonNull(pulled.body()));
          } catch (KintsugiException e) {
            abort(pulled, e);
            throw e;
          }
        });
  }

  private static void abort(S3HttpClient.PulledResponse pulled, Throwable cause) {
    var body = pulled.body();
    if (body != null) {
      body.abort(cause);
    }
  }

  /// Returns whether the source has unpacked a version that is stored with `Content-Encoding:
  /// gzip`. It costs a request only if the response does not fit the listing.
  private Future<Boolean> isUnpacked(S3ClientResponse response, SourceVersion version, int part) {
    boolean fits =
        part == 0 ? isListed(response, version) : response.contentLength() <= version.sizeBytes();
    if (!response.isSuccess() || response.isGzipEncoded() || (fits && !response.mayBeUnpacked())) {
      return Future.succeededFuture(false);
    }
    return client
        .send(select(S3ClientRequest.head(version.key()), version, 0).acceptingGzip(), 0)
        .map(packed ->
            !packed.isNotFound()
                && client.requireSuccess(packed).isGzipEncoded()
                && isListed(packed, version));
  }

  private static boolean isListed(S3ClientResponse response, SourceVersion version) {
    return response.contentLength() == version.sizeBytes()
        && SourceVersion.normalizeEtag(response.etag()).equals(version.etag());
  }

  public Future<Buffer> read(Download download) {
    return download.body().read().recover(client::failTransport);
  }

  private S3ClientResponse requireListedVersion(
      S3ClientResponse response, SourceVersion version, int part) {
    if (response.isNotFound()) {
      throw changed();
    }
    if (response.status() == 400 && part == 0 && needsCustomerKey(response)) {
      throw ImportFailures.issue(
          ImportIssueCode.CUSTOMER_KEY,
          "The source serves it only with its encryption key (SSE-C). Copy it with that key.");
    }
    client.requireSuccess(response);
    var id = response.header("x-amz-version-id");
    long lengthBytes = response.contentLength();
    // Some servers report the ETag of the part.
    if ((listsVersions && !id.isEmpty() && !id.equals(version.id()))
        || (part == 0 && !SourceVersion.normalizeEtag(response.etag()).equals(version.etag()))) {
      throw changed();
    }
    if (part == 0
        ? lengthBytes >= 0 && lengthBytes != version.sizeBytes()
        : lengthBytes < 0 || lengthBytes > version.sizeBytes()) {
      throw ImportFailures.issue(
          ImportIssueCode.CORRUPT,
          "The source lists " + version.sizeBytes() + " bytes, but offers " + lengthBytes + ".");
    }
    return response;
  }

  /// A response to HEAD has no body that could tell.
  private static boolean needsCustomerKey(S3ClientResponse response) {
    return response.body().length() == 0
        || response.body().toString(UTF_8).toLowerCase(Locale.ROOT).contains("encrypt");
  }

  private static KintsugiException changed() {
    return ImportFailures.issue(
        ImportIssueCode.CHANGED, "It was replaced or deleted at the source after it was listed.");
  }

  /// Returns whether the source confirms that a version or delete marker does not exist.
  public Future<Boolean> isDeleted(String key, String versionId) {
    return client
        .send(addressed(S3ClientRequest.head(key), versionId), 0)
        .map(response -> {
          if (response.isNotFound()) {
            return !response.header("x-amz-delete-marker").equals("true");
          }
          if (response.status() != 405) {
            client.requireSuccess(response);
          }
          return false;
        });
  }

  /// Completes a response to GET or HEAD with the tags and the lock.
  ///
  /// Servers omit their headers from a caller who may not read them. They are then asked for, so
  /// that a missing permission is an error instead of a silent loss.
  ///
  /// @param countsTags whether the response would show that there are tags
  public Future<SourceMetadata> describe(
      SourceVersion version, S3ClientResponse response, boolean countsTags) {
    if (version.attributes() != null) {
      return Future.succeededFuture(SourceMetadata.of(response, version.attributes()));
    }
    var attributes = new HashMap<String, String>();
    var tagCount = response.header("x-amz-tagging-count");
    boolean untagged =
        tagsReadable
            && (tagCount.equals("0")
                || (tagCount.isEmpty()
                    && (countsTags || response.header("server").startsWith("MinIO"))));
    return (untagged ? Future.succeededFuture() : readTags(version, attributes))
        .map(_ -> {
          // A policy may depend on the tags, so the version is not copied without them.
          if (attributes.isEmpty() && tagCount.matches("[1-9]\\d*")) {
            throw ImportFailures.issue(
                ImportIssueCode.UNREADABLE, "It has tags, but the source did not send them.");
          }
          return attributes;
        })
        .compose(_ -> readRetention(version, response, attributes))
        .compose(_ -> readLegalHold(version, response, attributes))
        .map(_ -> SourceMetadata.of(response, attributes));
  }

  private Future<?> readTags(SourceVersion version, Map<String, String> attributes) {
    return readState(
            version,
            "tagging",
            body -> attributes.putAll(VersionAttributes.ofTags(SourceDocuments.tags(body))))
        .onSuccess(_ -> tagsReadable = true);
  }

  private Future<?> readRetention(
      SourceVersion version, S3ClientResponse response, Map<String, String> attributes) {
    var mode = response.header("x-amz-object-lock-mode");
    if (!mode.isEmpty() || !locking) {
      addRetention(mode, response.header("x-amz-object-lock-retain-until-date"), attributes);
      return Future.succeededFuture();
    }
    return readState(
        version,
        "retention",
        body -> {
          var document = SourceDocuments.parse(body);
          addRetention(document.first("Mode"), document.first("RetainUntilDate"), attributes);
        });
  }

  private static void addRetention(String mode, String until, Map<String, String> attributes) {
    if (mode.isEmpty()) {
      return;
    }
    try {
      var retention =
          new ObjectRetention(
              ObjectRetention.Mode.valueOf(mode.toUpperCase(Locale.ROOT)),
              OffsetDateTime.parse(until).toInstant());
      attributes.putAll(retention.toAttributes());
    } catch (IllegalArgumentException | DateTimeException e) {
      throw SourceDocuments.invalid("the retention is invalid").withCause(e);
    }
  }

  private Future<?> readLegalHold(
      SourceVersion version, S3ClientResponse response, Map<String, String> attributes) {
    Consumer<String> add =
        status -> {
          if (!status.isEmpty()) {
            attributes.put(
                VersionAttributes.LEGAL_HOLD, status.equalsIgnoreCase("OFF") ? "OFF" : "ON");
          }
        };
    var status = response.header("x-amz-object-lock-legal-hold");
    if (!status.isEmpty() || !locking) {
      add.accept(status);
      return Future.succeededFuture();
    }
    return readState(
        version, "legal-hold", body -> add.accept(SourceDocuments.parse(body).first("Status")));
  }

  private Future<?> readState(SourceVersion version, String name, Consumer<Buffer> reader) {
    var request = addressed(S3ClientRequest.get(version.key()), version.id()).withQuery(name, "");
    return client
        .send(request, S3HttpClient.MAX_RESPONSE_BYTES)
        .map(response -> {
          var code = response.isSuccess() ? "" : SourceClient.errorCode(response);
          if (Set.of("NoSuchKey", "NoSuchVersion", "NoSuchBucket").contains(code)) {
            throw changed();
          }
          if (response.status() == 403) {
            throw ImportFailures.issue(
                ImportIssueCode.UNREADABLE, "The source's key may not read its " + name + ".");
          }
          if (!ABSENT.contains(response.status())) {
            reader.accept(client.requireSuccess(response).body());
          }
          return response;
        });
  }

  public void close() {
    client.close();
  }
}
