package io.kintsugi.monitoring.analytics;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.QueryAbandoned;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.DeploymentState;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.gateway.rest.grpc.proto.AnalyticsProto.AnalyticsResponse;
import io.kintsugi.gateway.rest.grpc.proto.AnalyticsProto.InsertRequest;
import io.kintsugi.gateway.rest.grpc.proto.AnalyticsProto.InsertResponse;
import io.kintsugi.gateway.rest.grpc.proto.AnalyticsProto.RemoteWriteRequest;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.node.member.MemberVerticle;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.ByteArrayOutputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.commons.compress.compressors.snappy.SnappyCompressorOutputStream;
import org.duckdb.DuckDBConnection;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the analytics API against a control and one worker (E1, E3, E4, E5).
class AnalyticsControlVerticleTest {
  private static final String DAY = "&from=2024-01-20T00:00:00Z&to=2024-01-21T00:00:00Z";
  private static final long DAY_START = Instant.parse("2024-01-20T00:00:00Z").toEpochMilli();

  @TempDir private static Path directory;
  private static Vertx vertx;
  private static RestTestClient client;
  private static int port;

  @BeforeAll
  static void start() {
    vertx = Vertx.vertx();
    vertx
        .deployVerticle(
            new MemberVerticle()
                .configure(
                    TestVerticles.PROCESS, new MemberVerticle.Settings(directory, null, null)))
        .await();
    vertx.deployVerticle(TestVerticles.control("node-1", null)).await();
    vertx.deployVerticle(TestVerticles.worker("node-1", directory, new JsonObject())).await();
    vertx.deployVerticle(TestVerticles.rest(new JsonObject())).await();
    port = requireNonNull(HttpServerRegistry.of(vertx).ports().get("rest"));
    client = new RestTestClient(port);
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> "healthy".equals(client.get("/health").json().getString("status")));
  }

  @AfterAll
  static void stop() {
    client.close();
    vertx.close().await();
  }

  private static JsonObject post(String path, String body, String... headers) {
    var response = client.call("POST", path, body.replace('\'', '"'), headers);
    assertThat(response.status()).as(response.response().body()).isEqualTo(200);
    return response.json();
  }

  private static JsonObject aggregate(String query) {
    var response = client.get("/aggregate?" + query);
    assertThat(response.status()).as(response.response().body()).isEqualTo(200);
    return response.json();
  }

  private static long count(String metric) {
    return aggregate("metric=" + metric).getJsonObject("aggregations").getLong("count");
  }

  private static HttpResponse<byte[]> binary(String method, String path, byte[] body)
      throws Exception {
    try (var http = HttpClient.newHttpClient()) {
      var request =
          HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
              .version(HttpClient.Version.HTTP_1_1)
              .headers("Content-Type", "application/x-protobuf", "Accept", "application/x-protobuf")
              .method(method, HttpRequest.BodyPublishers.ofByteArray(body));
      return http.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
    }
  }

  @Test
  void failedServiceDegradesHealth() {
    var bus = new VertxMessageBus(vertx);
    var grpc = new VerticleState("grpc", "", 1, "", false, "failed", "port in use");
    bus.publish(
        MemberContract.DEPLOYMENT_CHANGED,
        new DeploymentState(true, false, List.of(grpc), Map.of(), null));
    var health = client.get("/health").json();
    bus.publish(
        MemberContract.DEPLOYMENT_CHANGED,
        new DeploymentState(true, false, List.of(), Map.of(), null));
    assertThat(health.getString("status")).isEqualTo("degraded");
    assertThat(health.getJsonArray("failed_services").encode()).contains("grpc", "port in use");
  }

  @Test
  void servesDocumentedExamples() {
    var sample =
        "'value':%s,'timestamp':'2024-01-20T15:30:00Z','%s':{'host':'server-1','datacenter':'%s'}}";
    assertThat(post("/metrics", "{'key':'cpu_usage'," + sample.formatted(75.5, "tags", "us-west")))
        .isEqualTo(
            JsonObject.of(
                "success",
                true,
                "message",
                "Metric inserted successfully",
                "worker_node",
                "worker-1"));
    var inserted =
        post(
            "/insert",
            "{'partition_key':'cpu_usage'," + sample.formatted(24.5, "metadata", "us-east"));
    assertThat(inserted.getInteger("partition"))
        .isEqualTo(PartitionRouter.partitionOf("cpu_usage"));

    var result = aggregate("metric=cpu_usage" + DAY);
    assertThat(result.getJsonObject("aggregations").encode())
        .isEqualTo("{\"avg\":50.0,\"min\":24.5,\"max\":75.5,\"count\":2,\"p95\":75.5}");
    assertThat(result.getJsonObject("by_datacenter").fieldNames())
        .containsExactly("us-east", "us-west");
    assertThat(result.getBoolean("is_partial")).isFalse();
    assertThat(count("cpu_usage")).as("the default is the last 24 hours").isZero();
    assertThat(
            aggregate("metric=cpu_usage&order_by=value:desc&limit=1" + DAY)
                .getJsonObject("by_datacenter")
                .fieldNames())
        .containsExactly("us-west");

    var computed =
        post(
            "/compute",
            "{'metric':'cpu_usage','aggregations':['avg','max'],'group_by':['datacenter'],"
                + "'time_window':{'from':'2024-01-20T00:00:00Z','to':'2024-01-20T23:59:59Z'}}");
    assertThat(computed.getJsonObject("results"))
        .isEqualTo(JsonObject.of("avg", 50.0, "max", 75.5));
    assertThat(computed.getJsonObject("groups").getJsonObject("us-east").getDouble("max"))
        .isEqualTo(24.5);
    assertThat(post("/compute", "{}").getLong("count"))
        .isEqualTo(client.get("/analytics").json().getLong("count"));

    var raft = client.get("/health").json().getJsonObject("raft_status");
    assertThat(raft.getString("role")).isEqualTo("leader");
    assertThat(raft.getString("leader_id")).isEqualTo("node-1");
  }

  @Test
  void acceptsProtobufAndRejectsEveryTruncationOfIt() throws Exception {
    var message =
        InsertRequest.newBuilder().setPartitionKey("binary").setValue(42.5).build().toByteArray();
    for (int length = 0; length < message.length; length++) {
      assertThat(binary("POST", "/insert", Arrays.copyOf(message, length)).statusCode())
          .isEqualTo(400);
    }
    var notANumber = InsertRequest.newBuilder().setPartitionKey("binary").setValue(Double.NaN);
    assertThat(binary("POST", "/insert", notANumber.build().toByteArray()).statusCode())
        .isEqualTo(400);
    assertThat(binary("POST", "/api/v1/write", message).statusCode()).isEqualTo(400);

    assertThat(InsertResponse.parseFrom(binary("POST", "/insert", message).body()).getSuccess())
        .isTrue();

    assertThat(count("binary")).isEqualTo(1);
    var all = AnalyticsResponse.parseFrom(binary("GET", "/analytics", new byte[0]).body());
    assertThat(all.getCount()).isEqualTo(client.get("/analytics").json().getLong("count"));
    assertThat(all.getRespondingNodes()).isEqualTo(1);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          {'key':'a b','value':1}                         | metrics[1].key
          {'key':'kintsugi.up','value':1}                 | metrics[1].key
          {'key':'a','value':'NaN'}                       | metrics[1].value
          {'key':'a','value':1e999}                       | metrics[1].value
          {'key':'a'}                                     | metrics[1].value
          {'key':'a','value':1,'timestamp':'yesterday'}   | metrics[1].timestamp
          {'key':'a','value':1,'tags':{'x);DROP':'1'}}    | metrics[1].tags
          {'key':'a','value':1,'tags':{'x':'\\ud800'}}    | metrics[1].tags.x
          """)
  void storesNoPartOfInvalidBatch(String invalid, String field) {
    var body = "{'metrics':[{'key':'rejected','value':1}," + invalid + "]}";

    var error = client.call("POST", "/metrics", body.replace('\'', '"')).json();

    assertThat(error.getString("code")).isEqualTo("INVALID_REQUEST");
    assertThat(error.getJsonObject("details").getString("field")).isEqualTo(field);
    assertThat(count("rejected")).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "from=soon,from",
    "window=2h,window",
    "rolling=true,rolling",
    "window=1m&from=2000-01-01T00:00:00Z,window",
    "group_by=host)%3BDROP%20TABLE%20series,group_by",
    "tags=novalue,tags",
    "agg=median,agg",
    "order_by=1%3B--,order_by"
  })
  void rejectsInvalidQuery(String parameters, String field) {
    var error = client.get("/aggregate?metric=a&" + parameters).json();

    assertThat(error.getString("code")).isEqualTo("VALIDATION_ERROR");
    assertThat(
            error
                .getJsonObject("details")
                .getJsonArray("fields")
                .getJsonObject(0)
                .getString("field"))
        .startsWith(field);
  }

  @Test
  void treatsSqlInTagValuesAsText() {
    client.call(
        "POST",
        "/metrics",
        "{\"key\":\"quoted\",\"value\":1,\"tags\":{\"host\":\"x' OR 'é'='é\"}}");
    post("/metrics", "{'key':'quoted','value':2,'tags':{'host':'x'}}");

    for (var filter : List.of("tags=host:", "hosts=")) {
      var result = aggregate("metric=quoted&agg=sum&" + filter + "x'%20OR%20'%C3%A9'%3D'%C3%A9");
      assertThat(result.getJsonObject("aggregations").getDouble("sum")).isEqualTo(1);
    }
  }

  @Test
  void refusesUnboundedCardinalityInAllPartitionsOfBatch() {
    var series =
        IntStream.range(0, 10_000)
            .mapToObj(i -> "{'key':'wide','value':1,'tags':{'id':'" + i + "'}}");
    post("/metrics/batch", series.collect(Collectors.joining(",", "{'metrics':[", "]}")));
    var others =
        IntStream.range(0, 12)
            .mapToObj(i -> "{'key':'narrow" + i + "','value':1},")
            .collect(Collectors.joining());
    var body = "{'metrics':[" + others + "{'key':'wide','value':1,'tags':{'id':'more'}}]}";

    var error = client.call("POST", "/metrics", body.replace('\'', '"')).json();

    assertThat(error.getString("message")).contains("more than 10000 series");
    assertThat(IntStream.range(0, 12).mapToLong(i -> count("narrow" + i)).sum()).isZero();
    post("/metrics", "{'key':'wide','value':1,'tags':{'id':'7'}}");
  }

  @Test
  void workerCancelsQueriesThatWereAbandoned() {
    post("/metrics", "{'key':'abandoned','value':1}");
    var bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    var filter = SampleFilter.of("abandoned", 0, Long.MAX_VALUE, Map.of());
    var query = new AggregateQuery(filter, List.of(), 0, 0, false);
    var abandoned =
        Stream.generate(() -> bus.request(AnalyticsContract.AGGREGATE, query.withId("gone")))
            .limit(20)
            .toList();
    var wanted = bus.request(AnalyticsContract.AGGREGATE, query.withId("wanted"));

    while (!wanted.isComplete()) {
      bus.publish(AnalyticsContract.QUERY_ABANDONED, new QueryAbandoned("gone"));
      LockSupport.parkNanos(1_000_000);
    }

    assertThat(wanted.await().aggregates().total().summary().count()).isEqualTo(1);
    Future.join(abandoned).otherwiseEmpty().await();
    assertThat(abandoned)
        .filteredOn(Future::failed)
        .isNotEmpty()
        .allMatch(one -> KintsugiException.from(one.cause()).is(FailureCode.CANCELLED));
  }

  @Test
  void storesRepeatedRemoteWriteOnceAndSkipsStalenessMarkers() throws Exception {
    var series = RemoteWriteRequest.TimeSeries.newBuilder();
    series.addLabelsBuilder().setName("__name__").setValue("job:up");
    series.addPointsBuilder().setValue(1).setTimestampMillis(System.currentTimeMillis());
    series.addPointsBuilder().setValue(Double.NaN).setTimestampMillis(System.currentTimeMillis());
    for (int i = 0; i < 500; i++) {
      series
          .addPointsBuilder()
          .setValue(Math.sqrt(i))
          .setTimestampMillis(System.currentTimeMillis() - i);
    }
    var message = RemoteWriteRequest.newBuilder().addSeries(series).build().toByteArray();
    var body = new ByteArrayOutputStream();
    try (var snappy = new SnappyCompressorOutputStream(body, message.length)) {
      snappy.write(message);
    }

    for (int attempt = 0; attempt < 2; attempt++) {
      assertThat(binary("POST", "/api/v1/write", body.toByteArray()).statusCode()).isEqualTo(200);
    }

    assertThat(count("job.up")).isEqualTo(501);
  }

  @Test
  void storesRepeatedIdempotencyKeyOnce() {
    post("/metrics", "{'key':'once','value':1}", "Idempotency-Key", "a");
    post("/metrics", "{'key':'once','value':1}", "Idempotency-Key", "a");
    post("/metrics", "{'key':'once','value':1}", "Idempotency-Key", "b");

    assertThat(count("once")).isEqualTo(2);
  }

  @Test
  @Tag("slow")
  void randomQueriesMatchPlainSql() throws SQLException {
    var random = new Random(1);
    try (var reference = (DuckDBConnection) DriverManager.getConnection("jdbc:duckdb:");
        var sql = reference.createStatement()) {
      sql.execute(
          "CREATE TABLE t (metric TEXT, host TEXT, datacenter TEXT, ts BIGINT, value DOUBLE)");
      var batch = new JsonArray();
      try (var rows = reference.createAppender("main", "t")) {
        for (int i = 0; i < 6_000; i++) {
          var key = "random" + random.nextInt(3);
          var host = (random.nextBoolean() ? "web-" : "api_") + random.nextInt(3);
          var datacenter = "dc" + random.nextInt(3);
          long time = DAY_START + random.nextInt(240) * 60_000L;
          double value = Math.exp(3 * random.nextGaussian()) * (random.nextInt(8) - 1);
          rows.beginRow()
              .append(key)
              .append(host)
              .append(datacenter)
              .append(time)
              .append(value)
              .endRow();
          batch.add(
              JsonObject.of(
                  "key",
                  key,
                  "value",
                  value,
                  "timestamp",
                  Instant.ofEpochMilli(time).toString(),
                  "tags",
                  JsonObject.of("host", host, "datacenter", datacenter)));
        }
      }
      post("/metrics", JsonObject.of("metrics", batch).encode());

      for (int i = 0; i < 24; i++) {
        var metric = "random" + random.nextInt(3);
        long from = DAY_START + random.nextInt(100) * 60_000L;
        long to = from + random.nextInt(30, 140) * 60_000L;
        var filter =
            List.of(
                    Map.entry("", "true"),
                    Map.entry("&hosts=web-*,*_1", "(host GLOB 'web-*' OR host = 'api_1')"),
                    Map.entry("&datacenters=dc0,dc2", "datacenter <> 'dc1'"),
                    Map.entry(
                        "&tags=datacenter:dc1,host:web-0", "datacenter = 'dc1' AND host = 'web-0'"))
                .get(random.nextInt(4));
        var groupBy = List.of("host", "datacenter", "datacenter,host").get(random.nextInt(3));
        boolean rolling = random.nextBoolean();
        var result =
            aggregate(
                "metric=%s&from=%s&to=%s&group_by=%s&window=1h&rolling=%s&agg=avg,min,max,sum,count,p50,p95,p99%s"
                    .formatted(
                        metric,
                        Instant.ofEpochMilli(from),
                        Instant.ofEpochMilli(to),
                        groupBy,
                        rolling,
                        filter.getKey()));
        var rows =
            "(FROM t WHERE metric = '%s' AND ts >= %d AND ts < %d AND %s)"
                .formatted(metric, from, to, filter.getValue());
        assertMatches(
            reference, "'all'", rows, JsonObject.of("all", result.getJsonObject("aggregations")));
        assertMatches(
            reference,
            "concat_ws(',', " + groupBy + ")",
            rows,
            result.getJsonObject("by_" + groupBy.replace(',', '_')));
        var windows = new JsonObject();
        for (var window : result.getJsonArray("windows")) {
          windows.put(
              "" + Instant.parse(((JsonObject) window).getString("end")).toEpochMilli(), window);
        }
        long step = rolling ? 300_000 : 3_600_000;
        var ends =
            " JOIN range(%d, %d, %d) r(e) ON ts < e AND ts >= e - 3600000"
                .formatted(DAY_START, to + step, step);
        assertMatches(reference, "e::TEXT", rows + ends, windows);
      }
    }
  }

  private static void assertMatches(
      Connection reference, String group, String source, JsonObject actual) throws SQLException {
    var query =
        "SELECT %s AS name, avg(value) AS avg, min(value) AS min, max(value) AS max, sum(value) AS sum,"
                .formatted(group)
            + " count(*) AS count, quantile_disc(value, 0.5) AS p50, quantile_disc(value, 0.95) AS p95,"
            + " quantile_disc(value, 0.99) AS p99 FROM "
            + source
            + " GROUP BY 1";
    var names = new ArrayList<String>();
    try (var statement = reference.createStatement();
        var rows = statement.executeQuery(query)) {
      while (rows.next()) {
        names.add(rows.getString("name"));
        for (var function : List.of("avg", "min", "max", "sum", "count", "p50", "p95", "p99")) {
          double expected = rows.getDouble(function);
          assertThat(actual.getJsonObject(names.getLast()).getDouble(function))
              .as("%s of %s in %s", function, names.getLast(), source)
              .isCloseTo(
                  expected, within(Math.abs(expected) * (function.startsWith("p") ? 0.01 : 1e-9)));
        }
      }
    }
    assertThat(actual.fieldNames()).isNotEmpty().containsExactlyInAnyOrderElementsOf(names);
  }
}
