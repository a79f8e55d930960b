package io.kintsugi.e2e.minio;

import static io.kintsugi.e2e.minio.ComparedServer.ANONYMOUS;
import static io.kintsugi.e2e.minio.ComparedServer.OUTCOME;
import static io.kintsugi.e2e.support.RunningMinio.ROOT;
import static java.util.Objects.requireNonNull;

import io.kintsugi.e2e.minio.ComparedServer.Version;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Sends one random sequence of calls, on buckets of its own, to MinIO and to a node.
///
/// The versions of the bucket are compared after each change, and everything else at the end. Once
/// the servers hold different data, the episode ends, because later differences would only follow
/// from that one.
final class ComparisonEpisode {
  private static final int STEPS = 60;
  private static final String ABSENT_BUCKET = "absent-bucket";
  private static final String EMPTY_ETAG = "\"d41d8cd98f00b204e9800998ecf8427e\"";
  private static final String MC_COPY = "mc (cp|mv) 's/.*";
  private static final String TAG_KEYS = "TagSet/Tag/Key";
  private static final Pattern CHOICE = Pattern.compile("\\[\\[(.*?)]]");
  private static final Pattern VARIABLE = Pattern.compile("\\$([a-z]+)");
  private static final List<String> CALLERS =
      List.of(
          "readwrite",
          "readonly",
          "writeonly",
          "prefix",
          "member",
          "service",
          "changing",
          ANONYMOUS);

  /// No key is also a folder, which MinIO cannot list.
  private static final List<String> KEYS =
      List.of("a", "dir/a", "dir/b c+ü", "dir/secret/c", "dir/sub/b", "dir-x", "z/y/x");

  /// An entry of `calls.txt`.
  record Call(String name, int weight, boolean rootOnly, String template) {}

  /// @param text `NAME by CALLER [STATE] CALL :: FACT: MINIO => KINTSUGI`
  /// @param steps the calls of the episode, up to the one that differs
  record Difference(String text, List<String> steps) {}

  private record Upload(String key, String alias, Map<String, String> etagsByPart) {}

  private final ComparedServer minio;
  private final ComparedServer kintsugi;
  private final List<Call> calls;
  private final Random random;
  private final String main;
  private final String other;
  private final List<String> steps = new ArrayList<>();
  private final List<Difference> differences = new ArrayList<>();
  private final List<Upload> uploads = new ArrayList<>();
  private final Set<Version> history = new LinkedHashSet<>();
  private final Set<String> settings = new TreeSet<>();
  private List<Version> versions = List.of();
  private boolean diverged;

  ComparisonEpisode(
      ComparedServer minio, ComparedServer kintsugi, List<Call> calls, String name, long seed) {
    this.minio = minio;
    this.kintsugi = kintsugi;
    this.calls = calls;
    random = new Random(seed);
    main = "main-" + name;
    other = "other-" + name;
  }

  List<Difference> run() throws Exception {
    minio.forgetAliases();
    kintsugi.forgetAliases();
    var start = pick(List.of("CreateMain", "CreateMain EnableVersioning", "CreateLockedMain"));
    if (random.nextInt(5) == 0) {
      start += " StartUpload UploadLargePart FillSecondPart CompleteUpload";
    }
    for (var name : (start + " Fill Fill Fill Fill StartUpload FillUpload").split(" ", -1)) {
      step(calls.stream().filter(call -> call.name().equals(name)).findAny().orElseThrow(), ROOT);
    }
    var weighted =
        calls.stream().flatMap(call -> Stream.generate(() -> call).limit(call.weight())).toList();
    for (int i = 0; i < STEPS && !diverged; i++) {
      var call = pick(weighted);
      step(call, call.rootOnly() ? ROOT : pickCaller());
    }
    if (!diverged) {
      compareFinalState();
    }
    return differences;
  }

  int stepCount() {
    return steps.size();
  }

  private void compareFinalState() throws Exception {
    for (var setting : List.of("versioning", "tagging", "lifecycle", "policy", "object-lock")) {
      compare("GetBucketConfiguration", ROOT, "GET /" + main + "?" + setting, "");
    }
    compare("ListVersions", ROOT, "GET /" + other + "?versions", "");
    for (var version : versions) {
      if (!version.etag().isEmpty()) {
        var read = "GET /%s/%s?%%sversionId=%s".formatted(main, version.key(), version.alias());
        compare("GetObject", ROOT, read.formatted(""), "object");
        compare("GetTagging", ROOT, read.formatted("tagging&"), "object");
      }
    }
  }

  private void step(Call call, String caller) throws Exception {
    var subject = pickVersion();
    var source = pickVersion();
    var upload = pickUpload();
    var values = new HashMap<String, String>();
    values.put("main", main);
    values.put("other", other);
    values.put("bucket", random.nextInt(12) == 0 ? ABSENT_BUCKET : main);
    values.put("key", subject.key());
    values.put("version", subject.alias());
    values.put("etag", subject.etag().isEmpty() ? "\"0123\"" : subject.etag());
    boolean copiesVersion = random.nextInt(3) == 0;
    values.put(
        "source",
        main + "/" + source.key() + (copiesVersion ? "?versionId=" + source.alias() : ""));
    values.put("new", pick(KEYS));
    values.put("text", "text-" + random.nextInt(1_000_000));
    values.put("ukey", upload.key());
    values.put("upload", upload.alias());
    values.put(
        "parts",
        upload.etagsByPart().entrySet().stream()
            .map(part ->
                "<Part><PartNumber>%s</PartNumber><ETag>%s</ETag></Part>"
                    .formatted(part.getKey(), part.getValue()))
            .collect(Collectors.joining()));
    var chosen =
        CHOICE
            .matcher(call.template())
            .replaceAll(m -> Matcher.quoteReplacement(pick(List.of(m.group(1).split("\\|", -1)))));
    var text =
        VARIABLE
            .matcher(chosen)
            .replaceAll(m -> Matcher.quoteReplacement(requireNonNull(values.get(m.group(1)))))
            .replaceAll("\n+", "\n")
            .strip();
    var state = "";
    if (chosen.contains("$key")) {
      state = describe(subject, chosen.contains("$version"));
    } else if (chosen.contains("$source")) {
      state = describe(source, copiesVersion);
    } else if (versions.stream().anyMatch(each -> each.latest() && each.etag().isEmpty())) {
      state = "deleted-keys";
    }
    if (call.name().equals("CopyObject") || text.matches(MC_COPY)) {
      var copied = text.startsWith("mc ") ? subject.key() : source.key();
      var version = text.contains("versionId") ? "&versionId=" + source.alias() : "";
      var read = "GET /" + main + "/" + copied + "?tagging" + version;
      state = (minio.run(ROOT, read).containsKey(TAG_KEYS) ? "tagged " : "") + state;
    }
    var facts = compare(call.name(), caller, text, state);
    if (facts.containsKey("UploadId") && text.startsWith("POST")) {
      var key = requireNonNull(facts.get("Key"));
      uploads.add(new Upload(key, requireNonNull(facts.get("UploadId")), new TreeMap<>()));
    } else if (text.matches("(?s)PUT .*partNumber=.*") && isSuccess(facts)) {
      var number = text.replaceFirst("(?s).*partNumber=(\\d+).*", "$1");
      upload.etagsByPart().put(number, facts.getOrDefault("etag", facts.getOrDefault("ETag", "")));
    }
  }

  /// Returns whether a call on this key or version finds an object, an empty one, a delete marker
  /// or nothing.
  private String describe(Version subject, boolean byVersion) {
    return versions.stream()
        .filter(each -> each.key().equals(subject.key()))
        .filter(each -> byVersion ? each.alias().equals(subject.alias()) : each.latest())
        .map(each ->
            switch (each.etag()) {
              case "" -> "marker";
              case EMPTY_ETAG -> "empty";
              default -> "object";
            })
        .findFirst()
        .orElse("missing");
  }

  /// Runs a call on both servers, and returns MinIO's facts.
  private Map<String, String> compare(String name, String caller, String call, String target)
      throws Exception {
    var line = call.replace("\n", " | ");
    boolean absent = call.contains("/" + ABSENT_BUCKET);
    var state = absent ? "no-bucket" : (String.join(" ", settings) + " " + target).strip();
    var title = "%s by %s [%s] %s".formatted(name, caller, state, line);
    var theirs = minio.run(caller, call);
    var ours = kintsugi.run(caller, call);
    steps.add("%s: %s -> %s".formatted(caller, line, theirs.get(OUTCOME)));
    boolean changes = !call.matches("(?s)(GET|HEAD) .*") && !name.equals("McRead") && !absent;
    if (changes && isSuccess(theirs) != isSuccess(ours)) {
      diverged = true;
    } else if (changes) {
      if (call.contains("?uploads") && isSuccess(theirs)) {
        minio.aliasOf(requireNonNull(theirs.get("UploadId")));
        kintsugi.aliasOf(requireNonNull(ours.get("UploadId")));
      }
      compareVersions(title);
      if (!diverged && isSuccess(theirs) && (name.equals("CopyObject") || call.matches(MC_COPY))) {
        compareInheritedState(title);
      }
      if (isSuccess(theirs) && call.matches("(?s)mc .*|\\w+ /[^/]*(\n.*|\\?.*)?")) {
        readSettings();
      }
    }
    theirs = comparable(minio, theirs);
    ours = comparable(kintsugi, ours);
    var names = new TreeSet<>(theirs.keySet());
    names.addAll(ours.keySet());
    if (!isSuccess(theirs) || !requireNonNull(theirs.get(OUTCOME)).equals(ours.get(OUTCOME))) {
      names.retainAll(Set.of(OUTCOME));
    }
    for (var fact : names) {
      report(title, fact, theirs.getOrDefault(fact, "-"), ours.getOrDefault(fact, "-"));
    }
    return theirs;
  }

  /// Replaces ids with their aliases, and leaves out the buckets of earlier episodes.
  private Map<String, String> comparable(ComparedServer server, Map<String, String> facts) {
    var result = server.withAliases(facts);
    result.computeIfPresent(
        "Buckets/Bucket/Name",
        (_, all) ->
            Stream.of(main, other)
                .filter(List.of(all.split(",", -1))::contains)
                .collect(Collectors.joining(",")));
    return result;
  }

  private void compareVersions(String title) throws Exception {
    versions = minio.listVersions(main);
    history.addAll(versions);
    var ours = kintsugi.listVersions(main);
    if (!versions.equals(ours)) {
      diverged = true;
      report(title, "versions", describeExtra(versions, ours), describeExtra(ours, versions));
    }
  }

  /// Compares what a copy may inherit right after it, so that a difference names the copy.
  private void compareInheritedState(String title) throws Exception {
    for (var version : versions) {
      if (version.latest() && !version.etag().isEmpty()) {
        var path = "/" + main + "/" + version.key();
        compareState(title, "GET " + path + "?tagging", TAG_KEYS);
        compareState(title, "HEAD " + path, "x-amz-storage-class");
      }
    }
  }

  private void compareState(String title, String read, String fact) throws Exception {
    var theirs = minio.run(ROOT, read).getOrDefault(fact, "-");
    var ours = kintsugi.run(ROOT, read).getOrDefault(fact, "-");
    diverged |= !theirs.equals(ours);
    report(title, fact, theirs, ours);
  }

  /// Names the versions that only one server lists, or all if just their order differs.
  private static String describeExtra(List<Version> listed, List<Version> others) {
    return listed.stream()
        .filter(each -> !others.contains(each) || Set.copyOf(listed).equals(Set.copyOf(others)))
        .map(each ->
            (each.etag().isEmpty() ? "marker " : "object ")
                + (each.key() + " " + each.alias() + " " + each.etag()).strip())
        .collect(Collectors.joining(",", "{", "}"));
  }

  /// Notes those settings of the bucket on which an accepted difference may depend.
  private void readSettings() throws Exception {
    settings.clear();
    var status = minio.run(ROOT, "GET /" + main + "?versioning").get("Status");
    if (status != null) {
      settings.add(status.equals("Enabled") ? "versioned" : "suspended");
    }
    for (var setting : List.of("policy", "object-lock")) {
      if (isSuccess(minio.run(ROOT, "GET /" + main + "?" + setting))) {
        settings.add(setting);
      }
    }
  }

  private void report(String title, String fact, String theirs, String ours) {
    if (!theirs.equals(ours)) {
      var text = "%s :: %s: %s => %s".formatted(title, fact, theirs, ours);
      differences.add(new Difference(text, List.copyOf(steps)));
    }
  }

  private static boolean isSuccess(Map<String, String> facts) {
    return requireNonNull(facts.get(OUTCOME)).matches("2\\d\\d|exit 0");
  }

  private Version pickVersion() {
    return history.isEmpty() || random.nextInt(6) == 0
        ? new Version(pick(KEYS), "null", "", false)
        : pick(List.copyOf(history));
  }

  /// The disabled user is rare, because a node delays repeated failed logins by a second.
  private String pickCaller() {
    int percentile = random.nextInt(100);
    if (percentile < 2) {
      return "disabled";
    }
    return percentile < 30 ? ROOT : pick(CALLERS);
  }

  private Upload pickUpload() {
    if (uploads.isEmpty()) {
      return new Upload("a", "none", new TreeMap<>());
    }
    return random.nextBoolean() ? uploads.getLast() : pick(uploads);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
