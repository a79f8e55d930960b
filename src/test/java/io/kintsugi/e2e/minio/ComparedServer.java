package io.kintsugi.e2e.minio;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.gateway.s3.RawS3Client;
import io.kintsugi.gateway.s3.RawS3Client.Response;
import io.kintsugi.gateway.s3.protocol.XmlElement;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// One side of [MinioComparisonIT]. It runs calls and reduces their results to *facts*, named
/// values that must be the same on every server.
///
/// Servers choose their own version and upload ids, so calls and facts use aliases such as `@3`,
/// which are numbered in the order in which the ids appear.
final class ComparedServer {
  static final String ANONYMOUS = "anonymous";

  /// The fact with the status and the error code, or with the exit code of `mc`.
  static final String OUTCOME = "outcome";

  private static final int MAX_PAGES = 50;
  private static final int MIN_PART_BYTES = 5 << 20;
  private static final Pattern ALIAS = Pattern.compile("@(\\d+)");
  private static final Pattern ROOT_ELEMENT = Pattern.compile("^(?:<\\?.*?>\\s*)?<(\\w+)");
  private static final Pattern OBJECT_HEADER =
      Pattern.compile(
          "etag|cache-control|content-(type|length|range|disposition|language|encoding)"
              + "|x-amz-(meta-.*|object-lock-(mode|legal-hold)|checksum-crc32|storage-class"
              + "|tagging-count|mp-parts-count)");
  private static final Pattern OTHER_HEADER =
      Pattern.compile("x-amz-(version-id|delete-marker|copy-source-version-id)");
  private static final Pattern MC_FIELD =
      Pattern.compile(
          "\"(key|size|etag|isDeleteMarker|objects|permission|tagset|versioning)\":"
              + "(\"[^\"]*\"|\\w+|\\{[^,}]*)");

  /// Times, owners and opaque positions, and what merely repeats the request.
  private static final Pattern IGNORED_ELEMENT =
      Pattern.compile(
          "Message|LastModified|CreationDate|Initiated|Owner|Initiator|Location|BucketRegion"
              + "|\\w*Marker(?<!DeleteMarker)|\\w*ContinuationToken|Max\\w+|EncodingType|IsTruncated");

  /// The request parameters for the next page, by the element that holds their value.
  private static final Map<String, String> NEXT_PAGE =
      Map.of(
          "NextContinuationToken", "continuation-token",
          "NextMarker", "marker",
          "NextKeyMarker", "key-marker",
          "NextVersionIdMarker", "version-id-marker",
          "NextPartNumberMarker", "part-number-marker");

  /// A version or a delete marker, whose ETag is empty.
  record Version(String key, String alias, String etag, boolean latest) {}

  private final Path work;
  private final String url;
  private final List<String> ids = new ArrayList<>();

  ComparedServer(Path work, String url) {
    this.work = work;
    this.url = url;
  }

  void forgetAliases() {
    ids.clear();
  }

  /// Creates a user without rights, whatever earlier calls have done to that name.
  void replaceUser(String name) throws Exception {
    var script =
        "mc admin user remove s %1$s || true; mc admin user add s %1$s %2$s"
            .formatted(name, RunningMinio.secretOf(name));
    RunningMinio.administer(work, url, script);
  }

  Map<String, String> run(String caller, String call) throws Exception {
    var facts = new TreeMap<String, String>();
    var text =
        ALIAS
            .matcher(call)
            .replaceAll(m -> Matcher.quoteReplacement(ids.get(Integer.parseInt(m.group(1)))));
    if (call.startsWith("mc ")) {
      runMc(caller, text, facts);
    } else {
      runRequest(caller, text.replace("@large", "x".repeat(MIN_PART_BYTES)), facts);
    }
    return facts;
  }

  /// Replaces the ids that are known by now with their aliases.
  Map<String, String> withAliases(Map<String, String> facts) {
    var result = new TreeMap<>(facts);
    for (int i = 0; i < ids.size(); i++) {
      var id = ids.get(i);
      var alias = "@" + i;
      result.replaceAll((_, value) -> value.replace(id, alias));
    }
    return result;
  }

  String aliasOf(String id) {
    if (id.equals("null")) {
      return id;
    }
    if (!ids.contains(id)) {
      ids.add(id);
    }
    return "@" + ids.indexOf(id);
  }

  /// Returns nothing if the bucket does not exist.
  List<Version> listVersions(String bucket) throws IOException {
    var response = send(RunningMinio.ROOT, "GET", "/" + bucket + "?versions", Map.of(), "");
    return parse(response.body()).children().stream()
        .filter(entry -> Set.of("Version", "DeleteMarker").contains(entry.name()))
        .map(entry ->
            new Version(
                entry.requiredText("Key"),
                aliasOf(entry.requiredText("VersionId")),
                Objects.toString(entry.childText("ETag"), ""),
                Boolean.parseBoolean(entry.requiredText("IsLatest"))))
        .toList();
  }

  private void runMc(String caller, String command, Map<String, String> facts) throws Exception {
    var unsigned = caller.equals(ANONYMOUS) ? "export MC_HOST_s=$MINIO_URL; " : "";
    var result =
        RunningMinio.shell(work, url, caller, unsigned + command.replaceFirst("mc", "mc --json"));
    facts.put(OUTCOME, "exit " + result.exitCode());
    if (command.startsWith("mc cat")) {
      facts.put("body", digestIfLong(result.output()));
    } else if (command.matches("mc (ls|stat|du|find|tag list|version info|anonymous get) .*")) {
      MC_FIELD
          .matcher(result.output())
          .results()
          .forEach(field -> add(facts, field.group(1), field.group(2)));
    }
  }

  private void runRequest(String caller, String request, Map<String, String> facts)
      throws IOException {
    var lines = request.lines().toList();
    var start = lines.getFirst().split(" ", 2);
    var target = encode(start[1]);
    var headers = new LinkedHashMap<String, String>();
    var body = new StringBuilder();
    for (var line : lines.subList(1, lines.size())) {
      if (line.startsWith(">")) {
        body.append(line.substring(1));
      } else {
        var header = line.split(": ", 2);
        headers.put(header[0], header[1]);
      }
    }
    headers.computeIfPresent("x-amz-copy-source", (_, source) -> encode(source));
    boolean readsObject =
        lines.getFirst().matches("(GET|HEAD) /[^/?]+/[^?]+(\\?(versionId|partNumber)=.*)?");
    for (int page = 0; page < MAX_PAGES && !target.isEmpty(); page++) {
      var response = send(caller, start[0], target, headers, body.toString());
      var code = response.body().replaceFirst("(?s)^<\\?[^>]*>\\s*<Error><Code>(\\w+).*|^.*", "$1");
      facts.put(OUTCOME, (response.status() + " " + code).strip());
      if (response.status() >= 300) {
        return;
      }
      response
          .headers()
          .forEach((name, value) -> {
            if (OTHER_HEADER.matcher(name).matches()
                || (readsObject && OBJECT_HEADER.matcher(name).matches())
                || (name.equals("etag") && !body.isEmpty() && start[0].equals("PUT"))) {
              facts.put(name, value);
            }
          });
      if (readsObject || response.body().isEmpty()) {
        add(facts, "body", digestIfLong(response.body()));
        return;
      }
      if (response.body().startsWith("{")) {
        // MinIO returns the actions and resources of a policy in any order, and no empty Sid.
        var words = new JsonObject(response.body()).encode().split("[\\[\\]{},]|\"Sid\":\"\"", -1);
        facts.put("policy", Stream.of(words).sorted().collect(Collectors.joining()));
        return;
      }
      // Both spellings of a space are valid in an encoded key.
      boolean encoded = target.contains("encoding-type");
      var document = parse(encoded ? response.body().replace("%20", "+") : response.body());
      // A server may find out only on a further, empty page that the listing has ended.
      if (page == 0 || document.children().stream().anyMatch(ComparedServer::isEntry)) {
        addElements(facts, "", document);
      }
      target = nextPage(target, document);
    }
  }

  private static boolean isEntry(XmlElement element) {
    return element.name().matches("Contents|CommonPrefixes|Version|DeleteMarker|Part");
  }

  /// Escapes the special characters that the keys of an episode have.
  private static String encode(String target) {
    return target.replace(" ", "%20").replace("+", "%2B").replace("ü", "%C3%BC");
  }

  /// Returns an empty target after the last page.
  private static String nextPage(String target, XmlElement page) {
    if (!"true".equals(page.childText("IsTruncated"))) {
      return "";
    }
    var next = new TreeMap<String, String>();
    // Without a delimiter, S3 leaves it to the client to continue after the last key.
    if (!target.contains("list-type") && !page.children("Contents").isEmpty()) {
      next.put("marker", page.children("Contents").getLast().requiredText("Key"));
    }
    NEXT_PAGE.forEach((element, parameter) -> {
      var value = page.childText(element);
      if (value != null && !value.isEmpty()) {
        next.put(parameter, value);
      }
    });
    var result = target.replaceAll("&[a-z-]*(marker|token)=[^&]*", "");
    for (var parameter : next.entrySet()) {
      boolean encoded = target.contains("encoding-type") && parameter.getKey().equals("marker");
      var value = encoded ? URLDecoder.decode(parameter.getValue(), UTF_8) : parameter.getValue();
      result +=
          "&" + parameter.getKey() + "=" + URLEncoder.encode(value, UTF_8).replace("+", "%20");
    }
    return result;
  }

  /// Adds the text of each element under its path. Tags and the results of a deletion have no
  /// order.
  private static void addElements(Map<String, String> facts, String path, XmlElement parent) {
    var children = new ArrayList<>(parent.children());
    if (Set.of("TagSet", "DeleteResult").contains(parent.name())) {
      children.sort(Comparator.comparing(child -> child.requiredText("Key")));
    }
    for (var child : children) {
      if (!IGNORED_ELEMENT.matcher(child.name()).matches()) {
        // mc gives each lifecycle rule a random id.
        add(facts, path + child.name(), child.name().equals("ID") ? "id" : child.text().strip());
        addElements(facts, path + child.name() + "/", child);
      }
    }
  }

  private static void add(Map<String, String> facts, String name, String value) {
    if (!value.isEmpty()) {
      facts.merge(name, value, (first, second) -> first + "," + second);
    }
  }

  private static String digestIfLong(String text) {
    return text.length() > 100 ? Digests.sha256Hex(text) : text;
  }

  private static XmlElement parse(String document) {
    var root = ROOT_ELEMENT.matcher(document).results().findFirst().orElseThrow();
    return XmlElement.parseStored(document, root.group(1));
  }

  private Response send(
      String caller, String method, String target, Map<String, String> extraHeaders, String body)
      throws IOException {
    var bytes = body.getBytes(UTF_8);
    var headers = new LinkedHashMap<>(extraHeaders);
    if (method.equals("PUT") || method.equals("POST")) {
      headers.put("Content-Length", Integer.toString(bytes.length));
    }
    if (bytes.length > 0) {
      var md5 = Digests.newDigest("MD5").digest(bytes);
      headers.putIfAbsent("Content-MD5", Base64.getEncoder().encodeToString(md5));
    }
    try (var client = new RawS3Client(URI.create(url).getPort())) {
      var head =
          client
              .signingAs(caller, RunningMinio.secretOf(caller))
              .signedHead(method, target, Digests.sha256Hex(body), headers);
      if (caller.equals(ANONYMOUS)) {
        head = head.replaceAll("(Authorization|x-amz-date|x-amz-content-sha256): .*\r\n", "");
      }
      client.send(head + body);
      return client.receive(method.equals("HEAD"));
    }
  }
}
