package io.kintsugi.storage.importer.site;

import static io.kintsugi.contract.importer.SiteFeedContract.MAX_KEYS;
import static io.kintsugi.core.Arguments.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3ClientResponse;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.access.SiteAccessContract.ExportIdentities;
import io.kintsugi.contract.access.SiteAccessContract.IdentitySet;
import io.kintsugi.contract.catalog.CatalogClockContract.SiteClock;
import io.kintsugi.contract.importer.ReplicaRestoreContract.LoanReport;
import io.kintsugi.contract.importer.ReplicaRestoreContract.WantedRestore;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyKey;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.FeedPage;
import io.kintsugi.contract.importer.SiteFeedContract.Handover;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.importer.SiteFeedContract.SiteVersion;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.StorableText;
import io.kintsugi.storage.importer.source.SourceClient;
import io.kintsugi.storage.importer.source.SourceDocuments;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Makes the calls of [SiteFeedContract] and checks the responses, since the primary is not
/// trusted.
///
/// Every failure has a [SiteProblemCode]. It is UNAVAILABLE if it may pass, AUTH_ERROR if the key
/// is rejected, and otherwise CONFLICT.
final class SiteClient {
  private static final int MAX_RESPONSE_BYTES = SiteFeedContract.MAX_HISTORY_BYTES + (1 << 20);

  /// Bounds the memory of a decoded response. A version has 15 tokens.
  private static final int MAX_RESPONSE_TOKENS = 750_000;

  private static final int SMALL_RESPONSE_BYTES = 512 << 10;
  private static final int MAX_KEY_BYTES = 1024;
  private static final Pattern ETAG = Pattern.compile("[\\w-]{1,64}");
  private static final Pattern ATTRIBUTE =
      Pattern.compile("(?s)tag:.+|acl|owner|lock:(legal-hold|retention-(mode|until))");

  private final RuntimeEnvironment env;
  private final SourceClient server;
  private final String siteId;
  private final String peerId;
  private final TaskLimiter largeResponses = new TaskLimiter(1);

  SiteClient(RuntimeEnvironment env, SourceClient server, String siteId, String peerId) {
    this.env = env;
    this.server = server;
    this.siteId = siteId;
    this.peerId = peerId;
  }

  Future<FeedPage> changes(PollChanges request) {
    return call("changes", request, FeedPage.class, page -> check(request.cursor(), page))
        .map(page -> {
          if (!peerId.equals(page.siteId())) {
            throw SiteProblemCode.WRONG_PEER.toException(
                "Another site than the one that issued the invitation answers at its endpoint.");
          }
          if (!page.role().servesFeed()) {
            throw SiteProblemCode.PEER_NOT_PRIMARY.toException(
                "The other site is not a primary. Promote one of the two sites.");
          }
          return page;
        });
  }

  /// Asks only for as many of the named keys as fit into a request.
  Future<SiteHistories> histories(ReadSiteHistories request) {
    var keys = request.keys();
    if (keys.size() > MAX_KEYS
        || JsonCodec.encode(request).length > SiteFeedContract.MAX_REQUEST_BYTES) {
      var half = keys.subList(0, keys.size() / 2);
      var outgoing = request.outgoing() == null ? null : request.outgoing().subList(0, half.size());
      return histories(
              new ReadSiteHistories(request.bucket(), half, "", request.cursor(), outgoing))
          .map(page ->
              new SiteHistories(page.bucketCreated(), page.histories(), true, page.fingerprint()));
    }
    return call("histories", request, SiteHistories.class, page -> check(request, page));
  }

  Future<SiteBucketPage> buckets(ExportSiteBuckets request) {
    return call(
        "buckets", request, SiteBucketPage.class, page -> SiteBuckets.requireValid(request, page));
  }

  /// The identities are checked when they are applied.
  Future<IdentitySet> identities() {
    return call("identities", new ExportIdentities(List.of()), IdentitySet.class, _ -> {});
  }

  Future<EmptyResponse> handover(Handover request) {
    return call("handover", request, EmptyResponse.class, _ -> {});
  }

  Future<WantedRestore> restore(LoanReport report) {
    return call("restore", report, WantedRestore.class, SiteClient::check);
  }

  void close() {
    server.close();
  }

  private <T> Future<T> call(String name, Record body, Class<T> type, Consumer<T> check) {
    var request =
        S3ClientRequest.post(SiteFeedContract.PATH + name)
            .withQuery("site", siteId)
            .withHeader("content-type", "application/json")
            .withBody(JsonCodec.encode(body));
    // Many of these calls run at once, so their large responses are fetched one at a time.
    var sent =
        body instanceof ReadSiteHistories || body instanceof ExportSiteBuckets
            ? server
                .send(request, SMALL_RESPONSE_BYTES)
                .recover(_ -> largeResponses.run(() -> server.send(request, MAX_RESPONSE_BYTES)))
            : server.send(request, MAX_RESPONSE_BYTES);
    return sent.recover(cause -> Future.failedFuture(classify(KintsugiException.from(cause))))
        .compose(response ->
            response.isSuccess()
                ? env.compute(() -> decode(name, response, type, check))
                : Future.failedFuture(toFailure(response)));
  }

  /// A missing member fails a check with a NullPointerException.
  private <T> T decode(String name, S3ClientResponse response, Class<T> type, Consumer<T> check) {
    try {
      var value = JsonCodec.decodeUntrusted(response.body().getBytes(), type, MAX_RESPONSE_TOKENS);
      check.accept(value);
      return value;
    } catch (RuntimeException e) {
      var reason = e instanceof IllegalArgumentException ? e.getMessage() : "a value is malformed";
      throw SiteProblemCode.INVALID_RESPONSE.toException(
          "Cannot use the primary's response to \"%s\": %s. Check that site."
              .formatted(name, server.sanitize(String.valueOf(reason))));
    }
  }

  private KintsugiException toFailure(S3ClientResponse response) {
    var failure = server.toFailure(response);
    if (failure.is(FailureCode.UNAVAILABLE)) {
      return classify(failure);
    }
    var label = response.header(SiteFeedContract.PROBLEM_HEADER);
    return Stream.of(
            SiteProblemCode.WRONG_PEER,
            SiteProblemCode.PEER_NOT_PRIMARY,
            SiteProblemCode.SWITCH_REFUSED)
        .filter(code -> code.label().equals(label))
        .findFirst()
        .orElse(response.status() == 403 ? SiteProblemCode.REFUSED : SiteProblemCode.FAILED)
        .toException(failure.text());
  }

  private static KintsugiException classify(KintsugiException failure) {
    return failure.is(FailureCode.AUTH_ERROR)
        ? KintsugiException.of(
            FailureCode.AUTH_ERROR,
            "The other site rejects the key: it has revoked the invitation, was reinstalled, or is not the site that issued it. Join with a new invitation, or promote this site.",
            SiteProblemCode.DETAIL,
            SiteProblemCode.REFUSED.label())
        : failure.withDetails(Map.of(SiteProblemCode.DETAIL, SiteProblemCode.UNREACHABLE.label()));
  }

  private static void check(@Nullable FeedCursor cursor, FeedPage page) {
    var changes = page.changes();
    int entries = changes.keys().size() + changes.buckets().size();
    require(page.role() != null && changes.state() != null, "a member is missing");
    require(changes.next().hasValidForm() && isTime(changes.upTo()), "its position is invalid");
    require(entries <= MAX_KEYS && changes.behind() >>> 48 == 0, "a count is out of range");
    var transitioned = Objects.requireNonNullElse(changes.transitioned(), List.<DirtyKey>of());
    require(transitioned.size() <= MAX_KEYS, "a count is out of range");
    for (var key : transitioned) {
      require(BucketNames.isWellFormed(key.bucket()) && isKey(key.key()), "a name is invalid");
      require(isTime(key.at()), "a change is invalid");
    }
    if (changes.clock() != null) {
      check(changes.clock());
    }
    int least = Math.max(entries, Long.signum(changes.behind()));
    require(
        changes.state() == CursorState.VALID
            ? cursor != null && changes.next().seq() - cursor.seq() >= least
            : least == 0,
        "it does not continue at the cursor");
    var names = new HashSet<String>();
    for (var key : changes.keys()) {
      require(BucketNames.isWellFormed(key.bucket()) && isKey(key.key()), "a name is invalid");
      require(names.add(key.bucket() + "/" + key.key()) && isTime(key.at()), "a change is invalid");
    }
    for (var bucket : changes.buckets()) {
      require(BucketNames.isWellFormed(bucket.bucket()), "a name is invalid");
      require(names.add(bucket.bucket()) && isTime(bucket.at()), "a change is invalid");
    }
  }

  private static void check(ReadSiteHistories request, SiteHistories page) {
    var keys = page.histories().stream().map(SiteHistory::key).toList();
    var named = request.keys();
    require(keys.size() <= MAX_KEYS && !(page.more() && keys.isEmpty()), "a count is out of range");
    require(page.bucketCreated() == null || isTime(page.bucketCreated()), "a time is invalid");
    if (named.isEmpty()) {
      var previous = request.after();
      for (var key : keys) {
        require(isKey(key) && Utf8Order.compare(previous, key) < 0, "a key is out of place");
        previous = key;
      }
    } else {
      int count = page.more() ? Math.min(keys.size(), named.size() - 1) : named.size();
      require(keys.equals(named.subList(0, count)), "it has other keys than were requested");
    }
    for (var history : page.histories()) {
      require(history.newName() == null || isKey(history.newName()), "a name is invalid");
      var ids = new HashSet<String>();
      for (var version : history.versions()) {
        require(ids.add(version.id()), "a version is listed twice");
        check(version);
      }
    }
  }

  private static void check(SiteClock clock) {
    require(clock.lags().size() <= SiteClock.MAX_LAGS, "a count is out of range");
    require(isTime(clock.trusted()), "a time is invalid");
    for (var lag : clock.lags()) {
      var corrected = Objects.requireNonNullElse(lag.corrected(), lag.mark());
      require(
          Stream.of(lag.mark(), lag.first(), lag.last(), corrected).allMatch(SiteClient::isTime),
          "a time is invalid");
    }
  }

  private static void check(WantedRestore wanted) {
    var order = wanted.order();
    if (order != null) {
      var request = order.request();
      require(order.id().matches("[\\w-]{1,64}") && request.accepted() != null, "it is incomplete");
      require(
          isTime(order.started()) && (request.to() == null || isTime(request.to())),
          "a time is invalid");
      SiteInvitation.requireValid(request.replica(), List.of(request.bucket()));
    }
  }

  private static void check(SiteVersion version) {
    var etag = version.etag();
    require(
        (version.id().equals(SourceVersion.NULL_ID) || ImportAttributes.isVersionId(version.id()))
            && (etag == null ? version.sizeBytes() == 0 : ETAG.matcher(etag).matches())
            && version.sizeBytes() >>> 48 == 0
            && SiteBuckets.isClassNameOrNull(version.primaryClass())
            && isTime(version.modified())
            && version.modified().truncatedTo(ChronoUnit.MILLIS).equals(version.modified()),
        "a version is invalid");
    var attributes = version.attributes();
    attributes.forEach((name, value) ->
        require(
            ATTRIBUTE.matcher(name).matches() && StorableText.isValid(name + "=" + value),
            "an attribute is invalid"));
    // What cannot be parsed would fail every later request for the version.
    var _ = ObjectRetention.fromAttributes(attributes);
    var _ = AccessControlList.decode(attributes.getOrDefault(VersionAttributes.ACL, "none"));
    var hold = attributes.getOrDefault(VersionAttributes.LEGAL_HOLD, "OFF");
    require(hold.equals("ON") || hold.equals("OFF"), "a legal hold is invalid");
  }

  private static boolean isKey(String key) {
    return !key.isEmpty()
        && key.getBytes(UTF_8).length <= MAX_KEY_BYTES
        && StorableText.isValid(key);
  }

  private static boolean isTime(Instant time) {
    return !time.isBefore(Instant.EPOCH) && time.isBefore(SourceDocuments.MAX_TIME);
  }
}
