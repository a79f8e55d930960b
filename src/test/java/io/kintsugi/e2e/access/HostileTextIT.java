package io.kintsugi.e2e.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.access.HostileTextClient.Reply;
import io.kintsugi.e2e.support.BucketKind;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import io.kintsugi.testing.ScriptedS3Source;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.Json;
import io.vertx.core.json.JsonObject;
import java.io.ByteArrayInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.xml.sax.SAXException;

/// Sends hostile characters through the stored fields. A call may refuse them with a 4xx, but what
/// it accepts must not break a later call. The last two tests read what the others have stored.
@ExtendWith(NodeLogs.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(300)
class HostileTextIT {
  private static final Path CALLS = Path.of("src/test/resources/hostile-text-calls.txt");
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final String SURROGATE = "@\uD800";

  private static final String CONTROLS = "\1\033[2J";
  private static final String UNICODE = "\u2028\u202Eé漢😀";
  private static final String SYNTAX = "\"'\\u0000%s%00{0}$1<&]]>;\\";

  /// The `@` stands for the valid value of a field. A refused character hides the others of its
  /// text, so a long run sends them apart.
  private static final List<String> TEXTS =
      Boolean.getBoolean("kintsugi.long")
          ? List.of(
              "@\0",
              SURROGATE,
              "@" + CONTROLS,
              "@\r\nx:y",
              "@\177\u0085\u009B",
              "@\uFFFE\uFFFF",
              "@" + UNICODE,
              "@" + SYNTAX,
              " @\t")
          : List.of("@\0", SURROGATE, "@\r\n\u009B" + CONTROLS, " @" + UNICODE + SYNTAX);

  private static final Pattern TERMINAL_CONTROL =
      Pattern.compile("[\\p{Cc}\\u202A-\\u202E&&[^\\t\\n]]");

  @TempDir private static Path work;
  private static RunningNode node;
  private static HostileTextClient client;
  private static ScriptedS3Source source;
  private static WebhookReceiver webhook;

  private final List<String> faults = new ArrayList<>();
  private int attempts;

  @BeforeAll
  static void start() throws Exception {
    var verticles = new JsonObject(Files.readString(Path.of("verticles.json")));
    var entries = verticles.getJsonObject("verticles");
    entries.getJsonObject("alert").put("config", JsonObject.of("evaluationMillis", 1_000));
    entries.getJsonObject("metrics").put("config", JsonObject.of("sampleMillis", 1_000));
    entries
        .getJsonObject("journal")
        .put("config", JsonObject.of("snapshotBytes", 1, "maintenanceMillis", 5_000));
    var file = Files.writeString(work.resolve("verticles.json"), verticles.encode());
    node =
        RunningNode.start(work.resolve("data"), "--origins", "3", "--verticles", file.toString());
    client = new HostileTextClient(node);
    source = new ScriptedS3Source();
    webhook = new WebhookReceiver();
    BucketKind.registerFileOrigins(node, work);
    for (var name : List.of("d", "d" + CONTROLS, "d\r\nx:y", "d" + SYNTAX)) {
      Files.createDirectory(work.resolve(name));
      Files.createDirectory(work.resolve("b").resolve(name));
    }
    var setup =
        """
        REST PUT /api/v1/trees/tree {"sources":[{"origin":"a"}],"writes":true}
        S3 PUT /text
        S3 PUT /rules
        S3 PUT /text/k x
        S3 GET /
        REST POST /api/v1/users {"name":"reader"}
        REST PUT /api/v1/users/reader/password {"password":"a-long-password-1"}
        REST POST /api/v1/monitoring/channels {"name":"hook","type":"webhook","url":"HOOK"}
        REST POST /api/v1/notifications/targets {"name":"hook","url":"HOOK"}
        REST PUT /api/v1/notifications/buckets/text {"rules":[{"target":"hook","events":["s3:ObjectCreated:*"]}]}
        """;
    for (var call : setup.replace("HOOK", webhook.url()).lines().toList()) {
      var reply = client.send(call);
      assertThat(reply.status()).as("%s: %s", call, reply).isLessThan(300);
    }
  }

  @AfterAll
  static void stop() {
    node.close();
    client.close();
    source.close();
    webhook.close();
  }

  @AfterEach
  void assertNoFaults() {
    assertThat(faults).withFailMessage(() -> String.join("\n", faults)).isEmpty();
  }

  @Test
  @Order(1)
  void everyFieldIsRefusedOrCanBeReadBack() throws Exception {
    var groups =
        Files.readString(CALLS)
            .replace("SOURCE", source.url())
            .replace("WORK", work.toString())
            .split("\n(?! )", -1);
    for (var group : groups) {
      if (!group.isEmpty() && !group.startsWith("#")) {
        sendVariants(group.lines().map(String::strip).toList());
      }
    }
  }

  private void sendVariants(List<String> calls) throws Exception {
    var write = calls.getFirst();
    attempts++;
    int known = faults.size();
    for (var call : calls) {
      expectSuccess(call, "valid values");
    }
    if (faults.size() > known) {
      return;
    }
    for (var field : HostileTextClient.FIELD.matcher(write).results().toList()) {
      for (var text : TEXTS) {
        // Only JSON can carry an unpaired surrogate.
        if (text.equals(SURROGATE) && write.lastIndexOf(" {", field.start()) < 0) {
          continue;
        }
        attempts++;
        var value = "«" + text.replace("@", field.group(1)) + "»";
        var hostile = write.substring(0, field.start()) + value + write.substring(field.end());
        var reply = send(hostile);
        if (reply.status() >= 500 || reply.status() == 429) {
          addFault(hostile, reply);
        } else if (reply.status() < 300) {
          for (var read : calls.subList(1, calls.size())) {
            expectSuccess(read.replace(field.group(), value), hostile);
          }
        }
      }
    }
  }

  @Test
  @Order(2)
  void fileNamesOfATreeCanBeServed() throws Exception {
    var names = List.of("f\1\033[2J", "f\r\nx:y", "f\"'\\u0000%00<&", " f\t");
    for (var name : names) {
      Files.writeString(work.resolve("a").resolve(name), "x");
      expectSuccess("S3 GET /tree/«" + name + "»", "a file");
      expectSuccess("REST GET /api/v1/trees/tree/content?key=«" + name + "»", "a file");
    }
    expectSuccess("REST POST /api/v1/trees/tree/verify", "the files");
  }

  @Test
  @Order(3)
  void textFromAnImportSourceIsRefusedOrCanBeServed() throws Exception {
    var bucket = source.bucket("imported").versioned();
    var content = "x".getBytes(UTF_8);
    for (var text : TEXTS) {
      bucket.add(text.replace('\uD800', '?'), "v1", content);
    }
    bucket.add("tag", "v1", content).tags.put("a&#13;&#10;", "&#133;&lt;");
    bucket.add("id", "v\n\u009B1", content);
    bucket.add("marker", "v\n1");
    bucket.add("header", "v1", content).headers.put("x-amz-meta-a", "a\u009B\tb");
    bucket.settings.put("policy", policy("imported", "\"\\u0000\""));
    var prologue = "<?xml version=\"1.1\"?>";
    bucket.settings.put(
        "lifecycle",
        prologue
            + "<LifecycleConfiguration><Rule><ID>&#x1;</ID><Status>Enabled</Status><Filter/><Expiration><Days>9999</Days></Expiration></Rule></LifecycleConfiguration>");
    bucket.settings.put(
        "tagging",
        prologue + "<Tagging><TagSet><Tag><Key>&#x1;</Key><Value/></Tag></TagSet></Tagging>");
    bucket.settings.put(
        "cors",
        prologue
            + "<CORSConfiguration><CORSRule><AllowedOrigin>&#x1;</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>");
    var request =
        JsonObject.of("endpoint", source.url(), "path_style", true)
            .put("access_key", ScriptedS3Source.ACCESS_KEY)
            .put("secret_key", ScriptedS3Source.SECRET_KEY);
    var id = node.rest().post("/api/v1/imports", request.encode()).path("id").asText();
    await().atMost(TIMEOUT).until(() -> send("S3 GET /imported/tag").status() == 200);

    try (var store = new NodeS3Client(node.s3Url())) {
      var listing =
          store.client().listObjectsV2(list -> list.bucket("imported").encodingType("url"));
      for (var object : listing.contents()) {
        expectSuccess("S3 GET /imported/«" + object.key() + "»", "the import");
        expectSuccess("S3 GET /imported/«" + object.key() + "»?tagging", "the import");
      }
    }
    expectSuccess("S3 GET /imported?versions&encoding-type=url", "the import");
    for (var setting : List.of("lifecycle", "tagging", "cors", "policy")) {
      if (send("S3 GET /imported?" + setting).status() != 404) {
        expectSuccess("S3 GET /imported?" + setting, "the import");
      }
    }
    expectCommand("import status " + id);
  }

  @Test
  @Order(4)
  void textThatAnEarlierReleaseStoredIsTolerated() throws Exception {
    var database = new NodeDatabase(node.data());
    expectSuccess("S3 PUT /rules?policy " + policy("rules", "\"a\""), "valid values");
    var addUser =
        "ADMIN PUT /minio/admin/v3/add-user?accessKey=NAME {\"secretKey\":\"secret-key\"}";
    var removeUser = "S3 DELETE /minio/admin/v3/remove-user?accessKey=";
    for (var name : List.of("named", "again")) {
      expectSuccess(addUser.replace("NAME", name), "valid values");
      expectSuccess(removeUser + name, "valid values");
    }
    // Adding a removed user again searches all policies for its name.
    for (var id : List.of("\"\\u0000\"", "\"\\ud800\"", "1e999999")) {
      // The name is spelled with an escape, which must not hide it.
      var policy = policy("rules", id).replace("\"*\"", "{\"AWS\":\"n\\u0061med\"}");
      database.execute(
          "UPDATE bucket_document SET content = '%s' WHERE bucket = 'rules' AND kind = 'policy'"
              .formatted(policy));
      var refusal = send(addUser.replace("NAME", "named"));
      if (!refusal.body().contains("the policy of bucket rules")) {
        addFault(policy, refusal);
      }
    }
    expectSuccess(addUser.replace("NAME", "again"), "a stored policy");
    expectSuccess(
        "S3 PUT /rules?lifecycle <LifecycleConfiguration><Rule><ID>old-id</ID><Status>Enabled</Status><Filter/><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>",
        "valid values");
    database.execute("UPDATE policy SET json = replace(json, '>old-id<', '>&#1;&#27;<')");
    expectSuccess("S3 GET /rules?lifecycle", "a stored rule");
    expectSuccess("S3 PUT /rules/old x", "valid values");
    database.execute(
        "UPDATE version SET content_type = ' a/b', metadata = '{\"a\":\" b\\r\\n\\u0001\"}' WHERE key = 'old'");
    expectSuccess("HTTP2 GET /rules/old", "stored headers");
  }

  private static String policy(String bucket, String id) {
    return """
    {"Id":%s,"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject",\
    "Resource":"arn:aws:s3:::%s/a"}]}\
    """
        .formatted(id, bucket);
  }

  @Test
  @Order(5)
  void listingsCommandsAndDeliveriesStillWork() throws Exception {
    var paths = new JsonObject(node.rest().text("/openapi.json")).getJsonObject("paths");
    for (var path : paths.fieldNames()) {
      if (paths.getJsonObject(path).containsKey("get") && !path.endsWith("/events")) {
        for (var name : path.contains("{") ? List.of("text", "tree", "%00") : List.of("")) {
          var call = "REST GET " + path.replaceAll("\\{\\w+}", name);
          var reply = send(call);
          if (reply.status() >= 500) {
            addFault(call, reply);
          }
        }
      }
    }
    for (var query : List.of("list-type=2", "versions", "uploads")) {
      expectSuccess("S3 GET /text?encoding-type=url&" + query, "all fields");
      expectSuccess("S3 GET /tree?encoding-type=url&" + query, "all fields");
    }
    for (var call : List.of("list-users", "groups", "list-access-keys-bulk?all=true", "info")) {
      expectSuccess("S3 GET /minio/admin/v3/" + call, "all fields");
    }
    for (var method : List.of("ListScans", "ListHeals", "GetRetentionPolicy")) {
      expectSuccess("GRPC POST " + method + " {}", "all fields");
    }
    for (var command :
        List.of("status", "tasks", "alerts", "alerts rules", "keys", "origins", "system audit")) {
      expectCommand(command);
    }
    expectCommand("backup create " + work.resolve("backup"));
    expectCommand("backup restore " + work.resolve("backup"));

    expectSuccess("S3 PUT /text/last-event x", "all fields");
    expectSuccess("REST POST /api/v1/monitoring/alerts {\"title\":\"last-alert\"}", "all fields");
    await().atMost(TIMEOUT).until(() -> isDelivered("last-event") && isDelivered("last-alert"));
  }

  private static boolean isDelivered(String text) {
    return webhook.requests.stream().anyMatch(request -> request.toString().contains(text));
  }

  @Test
  @Order(6)
  void logIsCleanAndTheCatalogCanBeRecovered() throws Exception {
    node.terminate();
    node.outputLines().stream()
        .filter(line -> line.contains("ERROR") || TERMINAL_CONTROL.matcher(line).find())
        .forEach(line -> addFault("log", line));
    Files.move(node.data().resolve("postgres"), work.resolve("lost"));
    RunningNode.forgetDatabase(node.data());
    TestPostgres.installTemplate(node.data());
    node.restart();

    expectCommand("rebuild-catalog");

    await().atMost(TIMEOUT).until(() -> send("S3 GET /text/last-event").status() == 200);
  }

  private Reply send(String call) throws Exception {
    return client.send(call.replace("№", Integer.toString(attempts)));
  }

  private void expectSuccess(String call, String stored) throws Exception {
    var reply = send(call);
    try {
      if (reply.status() >= 300) {
        addFault(call + " after " + stored, reply);
      } else if (reply.body().startsWith("<?xml")) {
        DocumentBuilderFactory.newDefaultInstance()
            .newDocumentBuilder()
            .parse(new ByteArrayInputStream(reply.body().getBytes(UTF_8)));
      }
    } catch (SAXException e) {
      addFault(call + " after " + stored, e);
    }
  }

  private void expectCommand(String command) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
    if (result.code() != 0 && !result.err().isEmpty()) {
      addFault(command, result.err());
    } else if (TERMINAL_CONTROL.matcher(result.out()).find()) {
      addFault(command, "prints control characters");
    }
  }

  private void addFault(String call, Object problem) {
    faults.add(Json.encode(call + " -> " + problem).replace("\uD800", "\\uD800"));
  }
}
