package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.check;

import io.kintsugi.bench.HttpConnection.Response;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/// Sends any S3 request from any thread, and checks the response.
///
/// A target is `bucket/key?query`, already escaped. Headers are pairs of a name in lower case and a
/// value.
@NullMarked
record S3Session(BenchS3Client signer, HttpConnectionPool pool) {
  private static final Pattern NAME = Pattern.compile("<(?:Key|CommonPrefixes><Prefix)>([^<]+)");
  private static final int DELETE_BATCH = 1000;

  static String path(String bucket, String key) {
    return bucket + "/" + HttpConnectionPool.escape(key).replace("%2F", "/");
  }

  /// Returns the text of the first XML element with this name.
  static String element(Response response, String name) {
    var text = response.text();
    int from = text.indexOf("<" + name + ">") + name.length() + 2;
    return text.substring(from, text.indexOf("</" + name + ">", from));
  }

  Response call(String method, String target, String... headers) throws Exception {
    return call(method, target, Payload.EMPTY, headers);
  }

  Response call(String method, String target, Payload body, String... headers) throws Exception {
    var response = send(method, target, body, true, headers);
    return HttpConnectionPool.successful(method + " " + target, response);
  }

  /// Sends a document with its `Content-MD5`.
  void submit(String method, String target, String document) throws Exception {
    var body = Payload.of(document);
    call(method, target, body, "content-md5", body.md5());
  }

  void download(String target, long sizeBytes, String... headers) throws Exception {
    var response = send("GET", target, Payload.EMPTY, false, headers);
    check(HttpConnectionPool.successful("GET " + target, response).bodyBytes(), sizeBytes);
  }

  /// Returns the status of a request that need not succeed.
  int status(String method, String target, Payload body, String... headers) throws Exception {
    return send(method, target, body, false, headers).status();
  }

  /// Returns the keys and common prefixes of all pages.
  ///
  /// @param query is empty or starts with `&`
  List<String> list(String bucket, String query) throws Exception {
    var names = new ArrayList<String>();
    var position = "";
    while (true) {
      var page = call("GET", bucket + "?list-type=2" + query + position);
      NAME.matcher(page.text()).results().forEach(name -> names.add(name.group(1)));
      if (!page.text().contains("<IsTruncated>true")) {
        return names;
      }
      var token = element(page, "NextContinuationToken");
      position = "&continuation-token=" + HttpConnectionPool.escape(token);
    }
  }

  void delete(String bucket, List<String> keys) throws Exception {
    for (int first = 0; first < keys.size(); first += DELETE_BATCH) {
      var document =
          keys.subList(first, Math.min(keys.size(), first + DELETE_BATCH)).stream()
              .map(key -> "<Object><Key>" + key + "</Key></Object>")
              .collect(Collectors.joining("", "<Delete><Quiet>true</Quiet>", "</Delete>"));
      submit("POST", bucket + "?delete", document);
    }
  }

  private Response send(
      String method, String target, Payload body, boolean keepsText, String... headers)
      throws Exception {
    var parts = target.split("\\?", 2);
    var path = "/" + parts[0];
    var query = parts.length == 1 ? "" : canonical(parts[1]);
    var given = new HashMap<>(Map.of("x-amz-content-sha256", body.sha256()));
    for (int i = 0; i < headers.length; i += 2) {
      given.put(headers[i], headers[i + 1]);
    }
    var signed = signer.headers(method, path, query, given);
    return pool.send(method, query.isEmpty() ? path : path + "?" + query, signed, body, keepsText);
  }

  private static String canonical(String query) {
    return Stream.of(query.split("&"))
        .map(parameter -> parameter.contains("=") ? parameter : parameter + "=")
        .sorted()
        .collect(Collectors.joining("&"));
  }
}
