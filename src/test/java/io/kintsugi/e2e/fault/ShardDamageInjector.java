package io.kintsugi.e2e.fault;

import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.e2e.support.NodeDatabase;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;

/// Damages random shards of a running node. It only ever picks a segment's first shard, so that
/// repeated damage cannot exceed the parity.
final class ShardDamageInjector {
  private static final String PICK =
      """
      SELECT concat_ws(' ', origin_id, replace(write_id::text, '-', ''),
                       replace(attempt_id::text, '-', ''), l.at_offset + length / 2, container)
        FROM location l JOIN segment s USING (write_id)
       WHERE s.live AND shard_index = 0 AND state = 'durable' AND container IS %s
       ORDER BY s.created = (SELECT max(created) FROM segment) DESC, random() LIMIT %d
      """;

  private ShardDamageInjector() {}

  /// Deletes up to `count` shard files, and corrupts as many files and as many packed shards. The
  /// newest segment is always among them.
  ///
  /// @return the attempt ids of the damaged shards
  static List<WriteId> inject(Path data, int count) throws IOException, SQLException {
    var database = new NodeDatabase(data);
    var shards = database.query(PICK.formatted("NULL", 2 * count));
    shards.addAll(database.query(PICK.formatted("NOT NULL", count)));
    var attempts = new ArrayList<WriteId>();
    for (int i = 0; i < shards.size(); i++) {
      var fields = shards.get(i).split(" ", -1);
      attempts.add(WriteId.parse(fields[2]));
      boolean packed = fields.length > 4;
      var name =
          packed
              ? fields[4]
              : StoragePaths.shardPath(WriteId.parse(fields[1]), 0, WriteId.parse(fields[2]));
      var file = data.resolve("origins").resolve(fields[0]).resolve(name);
      if (!packed && i % 2 == 0) {
        Files.deleteIfExists(file);
      } else {
        corrupt(file, Long.parseLong(fields[3]));
      }
    }
    return attempts;
  }

  private static void corrupt(Path file, long offset) throws IOException {
    try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(new byte[] {'r', 'o', 't', 't', 'e', 'n'}), offset);
    } catch (NoSuchFileException e) {
      // An earlier call deleted the file, or the node has moved the shard meanwhile.
    }
  }
}
