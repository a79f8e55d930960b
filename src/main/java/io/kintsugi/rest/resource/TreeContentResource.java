package io.kintsugi.rest.resource;

import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.FindEntry;
import io.kintsugi.contract.TreeContract.ReadEntry;
import io.kintsugi.contract.TreeContract.Silent;
import io.kintsugi.contract.TreeWriteContract;
import io.kintsugi.contract.TreeWriteContract.DeleteEntries;
import io.kintsugi.contract.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.TreeWriteContract.PutEntry;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ListDeeds;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// REST endpoints to download, upload and delete files in federated buckets, and to list changes
/// that have not reached every origin.
public final class TreeContentResource {
  private static final List<String> DIGESTS =
      List.of("Content-MD5", "Content-Digest", "Repr-Digest");
  private static final Pattern RANGE = Pattern.compile("bytes=(\\d{0,18})-(\\d{0,18})");
  private static final int PARTIAL = 206;
  private static final int PAGE_MAX = 1000;

  private record Range(@Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    static final Range ALL = new Range(null, null, null);

    boolean isAll() {
      return equals(ALL);
    }
  }

  private final RuntimeEnvironment env;

  public TreeContentResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/trees/{name}/content", this::get).takingStream(),
        RestRoute.put("/api/v1/trees/{name}/content", this::put).takingStream(),
        RestRoute.delete("/api/v1/trees/{name}/content", this::delete).takingStream(),
        RestRoute.get("/api/v1/trees/{name}/pending", this::pending));
  }

  private static String key(RestRequest asked) {
    var key = asked.query(query -> Objects.requireNonNullElse(query.text("key"), ""));
    if (key.isEmpty()) {
      throw KintsugiException.of(
          FailureCode.VALIDATION_ERROR, "key is missing", "key", "is missing");
    }
    asked.about("object", key);
    return key;
  }

  private Future<RestResponse> get(RestRequest asked) {
    var name = asked.bucket();
    var key = key(asked);
    if (asked.isHead()) {
      return env.bus()
          .request(TreeContract.FIND_ENTRY, new FindEntry(name, key))
          .map(found -> {
            var headers = headers(found.entry(), found.silent());
            headers.put("Content-Length", Long.toString(found.entry().stamp().sizeBytes()));
            if (found.asOf() != null) {
              headers.put("X-Kintsugi-As-Of", ResponseEnvelope.time(found.asOf()));
            }
            return new RestResponse.Bytes(RestResponse.OK, null, headers);
          });
    }
    var range = range(asked.header("Range"));
    var bytes = env.streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
    bytes.pause();
    return env.bus()
        .request(
            TreeContract.READ_ENTRY,
            new ReadEntry(
                name, key, range.first(), range.last(), range.suffixBytes(), bytes.ticket()))
        .onFailure(cause -> bytes.cancel(KintsugiException.from(cause)))
        .map(opened -> {
          var headers = headers(opened.entry(), opened.silent());
          headers.put("X-Kintsugi-Served-From", opened.servedFrom());
          if (opened.asOf() != null) {
            headers.put("X-Kintsugi-Cached-At", ResponseEnvelope.time(opened.asOf()));
          }
          headers.put("Content-Length", Long.toString(opened.lengthBytes()));
          if (!range.isAll()) {
            long last = opened.offset() + opened.lengthBytes() - 1;
            headers.put(
                "Content-Range",
                "bytes " + opened.offset() + "-" + last + "/" + opened.entry().stamp().sizeBytes());
          }
          return new RestResponse.Stream(range.isAll() ? RestResponse.OK : PARTIAL, bytes, headers);
        });
  }

  /// Parses a single byte range. Any other header selects the whole file, as HTTP permits.
  private static Range range(@Nullable String header) {
    var match = header == null ? null : RANGE.matcher(header.strip());
    if (match == null || !match.matches()) {
      return Range.ALL;
    }
    var first = number(match.group(1));
    var last = number(match.group(2));
    return first == null ? new Range(null, null, last) : new Range(first, last, null);
  }

  private static @Nullable Long number(String digits) {
    return digits.isEmpty() ? null : (Long) Long.parseLong(digits);
  }

  private static Map<String, String> headers(Entry entry, List<Silent> silent) {
    var headers = new TreeMap<String, String>();
    headers.put("ETag", '"' + entry.etag() + '"');
    headers.put("Accept-Ranges", "bytes");
    headers.put("X-Kintsugi-Modified", ResponseEnvelope.time(entry.stamp().modified()));
    headers.put("X-Kintsugi-Complete", Boolean.toString(silent.isEmpty()));
    if (!silent.isEmpty()) {
      headers.put(
          "X-Kintsugi-Silent-Origins",
          silent.stream().map(Silent::originId).collect(Collectors.joining(",")));
    }
    return headers;
  }

  private Future<RestResponse> put(RestRequest asked) {
    var name = asked.bucket();
    var key = key(asked);
    for (var digest : DIGESTS) {
      if (asked.header(digest) != null) {
        throw KintsugiException.of(
            FailureCode.INVALID_REQUEST, digest + " is not supported here; upload through S3 to verify checksums", "what", digest);
      }
    }
    var request = asked.body();
    long size = size(asked.header("Content-Length"));
    var sink = env.streams().offer();
    var stored =
        env.bus()
            .requestWithBody(
                sink,
                TreeWriteContract.PUT_ENTRY,
                new PutEntry(name, key, size, condition(asked), sink.offer()));
    request
        .pipe()
        .endOnFailure(false)
        .to(sink)
        .onFailure(cause ->
            sink.abort(KintsugiException.of(FailureCode.CANCELLED, "The client disconnected")));
    return stored.map(done -> {
      var body =
          TreeResource.body(done.entry())
              .put("copies_written", done.copies())
              .put("pending_origins", TreeResource.origins(done.pending()));
      return new RestResponse.Data(
          done.created() ? RestResponse.CREATED : RestResponse.OK,
          body,
          Map.of("ETag", '"' + done.entry().etag() + '"'));
    });
  }

  private static long size(@Nullable String header) {
    if (header == null || !header.matches("\\d{1,18}")) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST,
          "A valid Content-Length header is required",
          "what",
          "content-length");
    }
    return Long.parseLong(header);
  }

  private static WritePrecondition condition(RestRequest asked) {
    return new WritePrecondition(
        etag(asked.header("If-Match")), etag(asked.header("If-None-Match")));
  }

  private static @Nullable String etag(@Nullable String header) {
    if (header == null) {
      return null;
    }
    var text = header.strip();
    return text.length() >= 2 && text.startsWith("\"") && text.endsWith("\"")
        ? text.substring(1, text.length() - 1)
        : text;
  }

  private Future<RestResponse> delete(RestRequest asked) {
    var name = asked.bucket();
    var key = key(asked);
    return env.bus()
        .request(
            TreeWriteContract.DELETE_ENTRIES,
            new DeleteEntries(name, List.of(new DeleteEntry(key, condition(asked)))))
        .map(deleted -> {
          var outcome = deleted.entries().getFirst();
          var code = outcome.failedCode();
          if (code != null) {
            var text = outcome.failedText();
            var what = outcome.failedWhat();
            throw new KintsugiException(
                FailureCode.valueOf(code),
                text == null ? "Cannot delete " + key : text,
                what == null ? Map.of() : Map.of("what", what));
          }
          return RestResponse.data(
              new JsonObject().put("key", key).put("deleted", outcome.existed()));
        });
  }

  private Future<RestResponse> pending(RestRequest asked) {
    var name = asked.bucket();
    var request =
        asked.query(query ->
            new ListDeeds(
                name, query.text("after"), (int) query.whole("limit", 1, PAGE_MAX, PAGE_MAX)));
    return env.bus()
        .request(TreeWriteContract.LIST_PENDING, request)
        .map(found -> {
          var list = new JsonArray();
          found.deeds().forEach(deed -> list.add(body(deed)));
          return RestResponse.data(
              new JsonObject()
                  .put("pending", list)
                  .put(
                      "next",
                      found.deeds().size() < request.max() ? null : found.deeds().getLast().key()));
        });
  }

  private static JsonObject body(Deed deed) {
    var origins = new JsonArray();
    deed.places().stream().map(place -> place.originId()).distinct().forEach(origins::add);
    return new JsonObject()
        .put("key", deed.key())
        .put("change", deed.kind())
        .put("made", ResponseEnvelope.time(deed.made()))
        .put("settled", !deed.open())
        .put("origins", origins);
  }
}
