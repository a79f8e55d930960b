package io.kintsugi.e2e.support;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/// The kinds of bucket that S3 clients must not be able to tell apart.
public enum BucketKind {
  REGULAR,

  /// A writable tree with two replicas on local origins.
  TREE;

  /// Registers the origins of all trees, as `a` and `b` below the directory.
  public static void registerFileOrigins(RunningNode node, Path directory) throws Exception {
    for (var id : List.of("a", "b")) {
      node.rest()
          .post(
              "/api/v1/origins",
              "{\"id\":\"%s\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"%s\"}"
                  .formatted(id, Files.createDirectories(directory.resolve(id))));
    }
  }

  /// Creates an empty bucket and returns its name. A tree's files are in `<origin>/<name>`.
  public String create(RunningNode node, Path directory, String prefix) throws Exception {
    var name = prefix + "-" + name().toLowerCase(Locale.ROOT);
    if (this == REGULAR) {
      node.rest().put("/api/v1/buckets/" + name, "{}");
      return name;
    }
    Files.createDirectories(directory.resolve("a").resolve(name));
    Files.createDirectories(directory.resolve("b").resolve(name));
    node.rest()
        .put(
            "/api/v1/trees/" + name,
            """
            {"sources": [{"origin": "a", "path": "%s", "priority": 10},
                         {"origin": "b", "path": "%s", "priority": 20}], "writes": true}
            """
                .formatted(name, name));
    try (var store = new NodeS3Client(node.s3Url())) {
      // Listing the buckets makes the gateway load the new tree.
      store.client().listBuckets();
    }
    return name;
  }
}
