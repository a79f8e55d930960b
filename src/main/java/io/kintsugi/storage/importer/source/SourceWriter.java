package io.kintsugi.storage.importer.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3HttpClient;
import io.kintsugi.common.s3client.S3ResponseParser;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// The requests with which a move changes a bucket of its source. Each can safely be repeated.
public final class SourceWriter {
  private static final String NAMESPACE = " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"";

  private final RuntimeEnvironment env;
  private final SourceClient client;

  SourceWriter(RuntimeEnvironment env, SourceClient client) {
    this.env = env;
    this.client = client;
  }

  /// Returns the document for [#setVersioning] with this status and no exclusions.
  public static String versioningDocument(String status) {
    return "<VersioningConfiguration%s><Status>%s</Status></VersioningConfiguration>"
        .formatted(NAMESPACE, status);
  }

  public Future<?> setVersioning(String document) {
    var request = S3ClientRequest.put("").withQuery("versioning", "");
    return client
        .send(withXml(request, document), S3HttpClient.MAX_RESPONSE_BYTES)
        .map(client::requireSuccess);
  }

  /// Deletes up to 1,000 versions by their ids, without bypassing any lock. Returns the reasons for
  /// those that the source has not confirmed as deleted.
  public Future<Map<SourceVersion, String>> delete(List<SourceVersion> versions) {
    var refusals = new HashMap<SourceVersion, String>();
    var singly = versions.stream().filter(version -> !fitsXml(version)).toList();
    return deleteTogether(versions.stream().filter(SourceWriter::fitsXml).toList(), refusals)
        .compose(_ -> SequentialFutures.forEach(singly, version -> deleteOne(version, refusals)))
        .map(refusals);
  }

  /// XML cannot carry most control characters, and parsers rewrite or trim white space.
  private static boolean fitsXml(SourceVersion version) {
    return Stream.of(version.key(), version.id())
        .allMatch(text ->
            text.equals(text.strip())
                && text.chars().allMatch(c -> c >= 0x20 && (c < 0x7f || c > 0x9f) && c < 0xfffd));
  }

  private Future<?> deleteOne(SourceVersion version, Map<SourceVersion, String> refusals) {
    var request = S3ClientRequest.delete(version.key()).withQuery("versionId", version.id());
    return client
        .send(request, S3HttpClient.MAX_RESPONSE_BYTES)
        .onSuccess(response -> {
          if (!response.isSuccess()) {
            refusals.put(version, client.toFailure(response).text());
          }
        });
  }

  private Future<?> deleteTogether(
      List<SourceVersion> versions, Map<SourceVersion, String> refusals) {
    if (versions.isEmpty()) {
      return Future.succeededFuture();
    }
    var xml = new StringBuilder("<Delete" + NAMESPACE + ">");
    for (var version : versions) {
      xml.append("<Object><Key>")
          .append(escape(version.key()))
          .append("</Key><VersionId>")
          .append(escape(version.id()))
          .append("</VersionId></Object>");
    }
    var request = withXml(S3ClientRequest.post("").withQuery("delete", ""), xml + "</Delete>");
    return client
        .send(request, S3HttpClient.MAX_LISTING_BYTES)
        .map(client::requireSuccess)
        .compose(response ->
            env.compute(() -> parse(response.body(), "DeleteResult", Set.of("Deleted", "Error"))))
        .onSuccess(entries -> {
          var outcomes = new HashMap<List<String>, Map<String, String>>();
          for (var entry : entries) {
            var id = entry.getOrDefault("VersionId", "");
            outcomes.put(
                List.of(entry.getOrDefault("Key", ""), id.isEmpty() ? SourceVersion.NULL_ID : id),
                entry);
          }
          for (var version : versions) {
            var outcome = outcomes.getOrDefault(List.of(version.key(), version.id()), Map.of());
            if (!"Deleted".equals(outcome.get(""))) {
              refusals.put(
                  version,
                  client.sanitize(
                      (outcome.getOrDefault("Code", "No answer")
                              + " "
                              + outcome.getOrDefault("Message", ""))
                          .strip()));
            }
          }
        });
  }

  /// Returns a test for the keys that may have an open multipart upload.
  public Future<Predicate<String>> listOpenUploads() {
    return client
        .send(S3ClientRequest.get("").withQuery("uploads", ""), S3HttpClient.MAX_LISTING_BYTES)
        .map(client::requireSuccess)
        .compose(response ->
            env.compute(
                () -> parse(response.body(), "ListMultipartUploadsResult", Set.of("Upload"))))
        .map(entries -> {
          boolean truncated = "true".equals(entries.getLast().get("IsTruncated"));
          var keys =
              entries.stream()
                  .map(entry -> entry.getOrDefault("Key", ""))
                  .collect(Collectors.toSet());
          return key -> truncated || keys.contains(key);
        });
  }

  /// Fails unless the source either shows the upload or denies that it exists.
  public Future<Boolean> hasUpload(String key, String uploadId) {
    return client
        .send(
            S3ClientRequest.get(key).withQuery("uploadId", uploadId),
            S3HttpClient.MAX_RESPONSE_BYTES)
        .map(response ->
            !response.isNotFound()
                && response.status() != 400
                && client.requireSuccess(response).isSuccess());
  }

  private static List<Map<String, String>> parse(Buffer body, String root, Set<String> entries) {
    try {
      return S3ResponseParser.parseGroups(body, root, entries);
    } catch (IOException e) {
      throw SourceDocuments.invalid("it is no " + root).withCause(e);
    }
  }

  private static S3ClientRequest withXml(S3ClientRequest request, String xml) {
    var bytes = xml.getBytes(UTF_8);
    return request
        .withHeader("content-type", "application/xml")
        .withHeader(
            "content-md5", Base64.getEncoder().encodeToString(S3ClientRequest.digest("MD5", bytes)))
        .withBody(bytes);
  }

  private static String escape(String text) {
    return text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;");
  }
}
