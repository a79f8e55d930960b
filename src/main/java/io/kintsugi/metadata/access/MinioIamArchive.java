package io.kintsugi.metadata.access;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kintsugi.core.KintsugiException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.zip.ZipInputStream;

/// The JSON files in the archive of `mc admin cluster iam export`, each a map by name.
///
/// The archive is not trusted. It is read in memory, and limits are checked while it is inflated
/// and parsed. Errors never quote its content, which includes secrets.
record MinioIamArchive(
    Map<String, JsonNode> policies,
    Map<String, JsonNode> users,
    Map<String, JsonNode> groups,
    Map<String, JsonNode> serviceAccounts,
    Map<String, JsonNode> userMappings,
    Map<String, JsonNode> groupMappings,
    Map<String, JsonNode> stsUserMappings,
    Map<String, JsonNode> stsGroupMappings) {
  static final int MAX_INFLATED_BYTES = 8 << 20;
  static final int MAX_ITEMS_PER_FILE = 5_000;

  private static final int MAX_DEPTH = 16;
  private static final int MAX_NAME_LENGTH = 1_024;

  /// Bounds the heap that the parsed files take, since a token can be two bytes long.
  private static final int MAX_TOKENS_PER_FILE = 250_000;

  private static final int END_RECORD_BYTES = 22;
  private static final int END_RECORD_SIGNATURE = 0x06054b50;
  private static final int END_RECORD_COUNT_OFFSET = 10;

  private static final String DIRECTORY = "iam-assets/";
  private static final List<String> REQUIRED =
      List.of("policies", "users", "groups", "svcaccts", "user_mappings", "group_mappings");
  private static final List<String> OPTIONAL = List.of("stsuser_mappings", "stsgroup_mappings");

  /// Throws INVALID_REQUEST. Blocks for as long as inflating and parsing take.
  static MinioIamArchive read(byte[] zip) {
    var files = new HashMap<String, Map<String, JsonNode>>();
    var seen = new HashSet<String>();
    int remainingBytes = MAX_INFLATED_BYTES;
    try (var input = new ZipInputStream(new ByteArrayInputStream(zip))) {
      for (var entry = input.getNextEntry(); entry != null; entry = input.getNextEntry()) {
        var file = entry.getName().equals(DIRECTORY) ? DIRECTORY : fileOf(entry.getName());
        if (!seen.add(file)) {
          throw invalid("it contains " + entry.getName() + " twice");
        }
        var content = input.readNBytes(remainingBytes + 1);
        remainingBytes -= content.length;
        if (remainingBytes < 0) {
          throw invalid("it holds more than " + (MAX_INFLATED_BYTES >> 20) + " MiB");
        }
        if (!entry.isDirectory()) {
          files.put(file, parse(file + ".json", content));
        }
      }
    } catch (IOException | IllegalArgumentException _) {
      throw invalid("it is damaged");
    }
    requireComplete(zip, seen.size());
    // A missing mapping could have attached a Deny.
    for (var file : REQUIRED) {
      if (!files.containsKey(file)) {
        throw invalid("it lacks " + DIRECTORY + file + ".json");
      }
    }
    Function<String, Map<String, JsonNode>> content = file -> files.getOrDefault(file, Map.of());
    return new MinioIamArchive(
        content.apply("policies"),
        content.apply("users"),
        content.apply("groups"),
        content.apply("svcaccts"),
        content.apply("user_mappings"),
        content.apply("group_mappings"),
        content.apply("stsuser_mappings"),
        content.apply("stsgroup_mappings"));
  }

  /// Returns the policies of those whom an identity provider or a directory names, like
  /// [#mappingsOfExternalGroups].
  Map<String, JsonNode> mappingsOfExternalUsers() {
    return external(userMappings, users, stsUserMappings);
  }

  Map<String, JsonNode> mappingsOfExternalGroups() {
    return external(groupMappings, groups, stsGroupMappings);
  }

  private static Map<String, JsonNode> external(
      Map<String, JsonNode> mappings, Map<String, JsonNode> own, Map<String, JsonNode> sts) {
    var external = new TreeMap<>(mappings);
    external.keySet().removeAll(own.keySet());
    external.putAll(sts);
    return external;
  }

  /// Returns the names of each user's groups. Throws INVALID_REQUEST.
  Map<String, List<String>> groupsByMember() {
    var memberships = new HashMap<String, List<String>>();
    groups.forEach((group, source) -> {
      var members = source.path("members");
      if (!members.isArray() && !members.isNull() && !members.isMissingNode()) {
        throw invalid("the members of a group are not a list");
      }
      members.forEach(member ->
          memberships.computeIfAbsent(member.asText(), _ -> new ArrayList<>()).add(group));
    });
    return memberships;
  }

  private static String fileOf(String entry) {
    return Stream.concat(REQUIRED.stream(), OPTIONAL.stream())
        .filter(file -> entry.equals(DIRECTORY + file + ".json"))
        .findFirst()
        .orElseThrow(() -> invalid("it has an entry that is not one of the files in " + DIRECTORY));
  }

  /// A stream of entries also ends without an error where the file is cut off.
  private static void requireComplete(byte[] zip, int entryCount) {
    var bytes = ByteBuffer.wrap(zip).order(ByteOrder.LITTLE_ENDIAN);
    int end = zip.length - END_RECORD_BYTES;
    while (end >= 0 && bytes.getInt(end) != END_RECORD_SIGNATURE) {
      end--;
    }
    if (end < 0 || bytes.getShort(end + END_RECORD_COUNT_OFFSET) != entryCount) {
      throw invalid("it is not a complete ZIP file");
    }
  }

  private static Map<String, JsonNode> parse(String file, byte[] content) {
    var limits =
        StreamReadConstraints.builder()
            .maxNestingDepth(MAX_DEPTH)
            .maxNameLength(MAX_NAME_LENGTH)
            .maxTokenCount(MAX_TOKENS_PER_FILE)
            .build();
    var mapper =
        JsonMapper.builder(JsonFactory.builder().streamReadConstraints(limits).build())
            .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();
    JsonNode root;
    try {
      root = mapper.readTree(content);
    } catch (StreamConstraintsException _) {
      throw invalid(file + " is nested too deeply, or has too many or too long elements");
    } catch (IOException _) {
      throw invalid(file + " is not valid JSON or repeats a name");
    }
    if (!root.isObject() || !root.valueStream().allMatch(JsonNode::isObject)) {
      throw invalid(file + " does not map names to objects");
    }
    if (root.size() > MAX_ITEMS_PER_FILE) {
      throw invalid(file + " has more than " + MAX_ITEMS_PER_FILE + " items");
    }
    var items = new TreeMap<String, JsonNode>();
    root.forEachEntry(items::put);
    return items;
  }

  static KintsugiException invalid(String reason) {
    return KintsugiException.invalid(
        "Cannot import the archive: %s. Create it with 'mc admin cluster iam export'."
            .formatted(reason));
  }

  @Override
  public String toString() {
    return "MinioIamArchive[users=" + users.size() + "]";
  }
}
