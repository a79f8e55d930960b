package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// An origin changes shards and recomputes every checksum that needs no key. Healing is off, so a
/// forgery stays until a heal is requested.
class ForgedShardScanIT {
  private static final String BUCKET = "forged";

  @TempDir private static Path data;
  private static RunningNode node;

  /// How the origin tries to keep the shard from being compared with the manifest.
  private enum Disguise {
    NONE,
    UNKNOWN_KEY,
    NEWER_FORMAT,
    NEWER_FORMAT_WITHOUT_FOOTER
  }

  @BeforeAll
  static void start() throws Exception {
    node = RunningNode.start(data);
    node.rest().put("/admin/policy/heal", "{\"auto_heal_enabled\":false}");
    node.rest().put("/api/v1/buckets/" + BUCKET, "{}");
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  @Test
  void shardMapDeepScansAndRequestedHealsFindEveryForgery() throws Exception {
    var keys = new ArrayList<String>();
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var disguise : Disguise.values()) {
        for (int sizeBytes : List.of(100, 300_000)) {
          var key = disguise + "-" + sizeBytes;
          keys.add(key);
          store.put(BUCKET, key, NodeS3Client.randomBytes(1, sizeBytes));
          node.rest().awaitFullRedundancy();
          forge(key, disguise);
        }
      }
    }
    assertThat(firstShardStatuses(keys)).containsOnly("corrupt");
    for (var strategy :
        List.of(
            "'Full'",
            "'Targeted','targets':[{'bucket':'forged','prefix':'N'},{'bucket':'forged','prefix':'U'}]")) {
      var scan = post("/admin/scan/start", "{'strategy':{'mode':'Deep','type':" + strategy + "}}");
      var issues = node.rest().awaitScan(scan.path("scan_id").asText()).path("issues");
      assertThat(issues.findValuesAsText("object")).as(strategy).containsAll(keys);
    }
    for (var key : keys) {
      assertHealRepairsOneShard(key);
    }
    assertThat(firstShardStatuses(keys)).containsOnly("verified");

    // A recent result does not stand in for a new check.
    forge(keys.getFirst(), Disguise.NONE);
    assertHealRepairsOneShard(keys.getFirst());
    assertThat(firstShardStatuses(keys)).containsOnly("verified");
  }

  private static JsonNode post(String path, String body) throws Exception {
    return node.rest().post(path, body.replace('\'', '"'));
  }

  private static void assertHealRepairsOneShard(String key) throws Exception {
    var request = post("/admin/heal/request", "{'bucket':'forged','object':'" + key + "'}");
    var heal = node.rest().awaitHeal(request.path("heal_request_id").asText());
    assertThat(heal.at("/result/shards_repaired").asInt()).as("%s", heal).isEqualTo(1);
    assertThat(heal.findValuesAsText("details")).contains("Object checksum verified");
  }

  private static List<String> firstShardStatuses(List<String> keys) throws Exception {
    var statuses = new ArrayList<String>();
    for (var key : keys) {
      var map = node.rest().get("/api/v1/buckets/" + BUCKET + "/shards?key=" + key);
      statuses.add(map.at("/segments/0/shards/0/status").asText());
    }
    return statuses;
  }

  /// Forges the first shard of an object, whether it is a file or a record in a pack.
  private static void forge(String key, Disguise disguise) throws Exception {
    var packed =
        new NodeDatabase(data)
            .query(
                "SELECT concat_ws(' ', origin_id || '/' || container, at_offset, length) FROM location"
                    + " JOIN version ON version_id = write_id WHERE shard_index = 0 AND container > '' AND key = '"
                    + key
                    + "'");
    if (packed.isEmpty()) {
      var path = new NodeShardFiles(data).shards(BUCKET, key).getFirst();
      forge(path, 0, (int) path.toFile().length(), StripeLayout.FILE_HEADER_BYTES, disguise);
    } else {
      var fields = packed.getFirst().split(" ", -1);
      var path = data.resolve("origins").resolve(fields[0]);
      forge(
          path,
          Long.parseLong(fields[1]),
          Integer.parseInt(fields[2]),
          ShardHeader.BYTES,
          disguise);
    }
  }

  private static void forge(Path path, long offset, int length, int block, Disguise disguise)
      throws Exception {
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      var shard = ByteBuffer.allocate(length);
      file.seek(offset);
      file.readFully(shard.array());
      int payload = block + StripeLayout.BLOCK_HEADER_BYTES;
      shard.put(payload, (byte) ~shard.get(payload));
      shard.putInt(block, checksum(shard, block + 4, payload + shard.getInt(block + 36)));
      int trailer = length - ShardFooter.TRAILER_BYTES;
      if (disguise == Disguise.UNKNOWN_KEY) {
        shard.putInt(trailer + 8, ~shard.getInt(trailer + 8));
        shard.putInt(trailer + 12, checksum(shard, trailer - shard.getInt(trailer), trailer + 12));
      } else if (disguise != Disguise.NONE) {
        shard.putShort(8, (short) 99).putInt(124, checksum(shard, 0, 124));
      }
      if (disguise == Disguise.NEWER_FORMAT_WITHOUT_FOOTER) {
        shard.putInt(trailer, -1);
      }
      file.seek(offset);
      file.write(shard.array());
    }
  }

  private static int checksum(ByteBuffer bytes, int from, int to) {
    var crc = new CRC32C();
    crc.update(bytes.slice(from, to - from));
    return (int) crc.getValue();
  }
}
