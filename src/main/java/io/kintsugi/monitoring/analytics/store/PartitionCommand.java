package io.kintsugi.monitoring.analytics.store;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// An entry of a partition's Raft log. It carries the times that it needs, so that all replicas
/// compute the same result. The encoding is stored on disk; its first byte names the command.
public sealed interface PartitionCommand {
  int BATCH = 1;
  int ROLL_UP = 2;
  int RESTORE = 3;
  int RESTORE_ROWS = 4;

  /// The samples of one series within a batch.
  ///
  /// @param fingerprint a 64-bit hash of the key and tags, which identifies the series
  /// @param points in a [Batch], pairs of a long timestamp and a double value
  record SeriesPoints(long fingerprint, String key, Map<String, String> tags, ByteBuffer points) {}

  record Batch(String id, long receivedMillis, List<SeriesPoints> series)
      implements PartitionCommand {}

  /// Adds hourly summaries, except for the hours in which their series has data. Backups store this
  /// command. A point is the hour since 1970 and the count as ints, followed by the sum, minimum
  /// and maximum as doubles.
  record Restore(List<SeriesPoints> series) implements PartitionCommand {
    static final int POINT_BYTES = 2 * Integer.BYTES + 3 * Double.BYTES;

    byte[] encode() {
      return encodeSeries(new byte[] {RESTORE}, series);
    }
  }

  /// Adds samples or roll-ups as they were stored, except for those that the partition still has.
  /// Backups store this command. A point is the timestamp and the time of arrival as longs, the
  /// histogram bucket as an int, the count as a long, and the sum, minimum and maximum as doubles.
  ///
  /// @param stepMillis the length of a roll-up, or 0 for samples, where the count is that of equal
  ///   samples
  record RestoreRows(int stepMillis, List<SeriesPoints> series) implements PartitionCommand {
    static final int POINT_BYTES = 3 * Long.BYTES + Integer.BYTES + 3 * Double.BYTES;

    byte[] encode() {
      var header = ByteBuffer.allocate(1 + Integer.BYTES).put((byte) RESTORE_ROWS);
      return encodeSeries(header.putInt(stepMillis).array(), series);
    }
  }

  /// Replaces the data that arrived before each time with the next coarser resolution, or deletes
  /// it if there is none.
  record RollUp(long rawBeforeMillis, long minutesBeforeMillis, long hoursBeforeMillis)
      implements PartitionCommand {
    public byte[] encode() {
      return ByteBuffer.allocate(1 + 3 * Long.BYTES)
          .put((byte) ROLL_UP)
          .putLong(rawBeforeMillis)
          .putLong(minutesBeforeMillis)
          .putLong(hoursBeforeMillis)
          .array();
    }
  }

  static byte[] encodeBatch(String id, long receivedMillis, List<Sample> samples) {
    var bySeries = new LinkedHashMap<Map.Entry<String, Map<String, String>>, List<Sample>>();
    for (var sample : samples) {
      bySeries
          .computeIfAbsent(Map.entry(sample.key(), sample.tags()), _ -> new ArrayList<>())
          .add(sample);
    }
    var bytes = new ByteArrayOutputStream();
    try (var out = new DataOutputStream(bytes)) {
      out.writeByte(BATCH);
      out.writeUTF(id);
      out.writeLong(receivedMillis);
      out.writeInt(bySeries.size());
      for (var points : bySeries.values()) {
        var packed = ByteBuffer.allocate(points.size() * (Long.BYTES + Double.BYTES));
        points.forEach(point -> packed.putLong(point.epochMillis()).putDouble(point.value()));
        writeSeries(out, points.getFirst().key(), points.getFirst().tags(), packed.array());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }

  private static byte[] encodeSeries(byte[] header, List<SeriesPoints> series) {
    var bytes = new ByteArrayOutputStream();
    try (var out = new DataOutputStream(bytes)) {
      out.write(header);
      out.writeInt(series.size());
      for (var one : series) {
        writeSeries(out, one.key(), one.tags(), one.points().array());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }

  private static void writeSeries(
      DataOutputStream out, String key, Map<String, String> tags, byte[] points)
      throws IOException {
    // Keys and tags contain no control characters, so the separator is unambiguous.
    var identity = new StringBuilder(key);
    out.writeUTF(key);
    out.writeShort(tags.size());
    for (var tag : new TreeMap<>(tags).entrySet()) {
      out.writeUTF(tag.getKey());
      out.writeUTF(tag.getValue());
      identity.append('\0').append(tag.getKey()).append('\0').append(tag.getValue());
    }
    out.writeLong(stableHash(identity.toString()));
    out.writeInt(points.length);
    out.write(points);
  }

  /// Returns the first 64 bits of the text's SHA-256 hash. Stored data depends on it.
  static long stableHash(String text) {
    return HexFormat.fromHexDigitsToLong(Digests.sha256Hex(text), 0, 16);
  }

  static PartitionCommand decode(byte[] entry) throws IOException {
    var in = new DataInputStream(new ByteArrayInputStream(entry));
    int kind = in.readByte();
    return switch (kind) {
      case BATCH -> new Batch(in.readUTF(), in.readLong(), readSeries(in));
      case ROLL_UP -> new RollUp(in.readLong(), in.readLong(), in.readLong());
      case RESTORE -> new Restore(readSeries(in));
      case RESTORE_ROWS -> new RestoreRows(in.readInt(), readSeries(in));
      default -> throw new IOException("Unknown partition command " + kind);
    };
  }

  private static List<SeriesPoints> readSeries(DataInputStream in) throws IOException {
    var series = new ArrayList<SeriesPoints>();
    for (int remaining = in.readInt(); remaining > 0; remaining--) {
      var key = in.readUTF();
      var tags = new TreeMap<String, String>();
      for (int count = in.readShort(); count > 0; count--) {
        tags.put(in.readUTF(), in.readUTF());
      }
      series.add(
          new SeriesPoints(in.readLong(), key, tags, ByteBuffer.wrap(in.readNBytes(in.readInt()))));
    }
    return series;
  }
}
