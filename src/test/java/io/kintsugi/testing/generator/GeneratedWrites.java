package io.kintsugi.testing.generator;

import static io.kintsugi.testing.generator.JdbcStatements.query;

import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.StoredLocation.PackRange;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.WriteId;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/// The writes that have built a generated store in the last three years: first the objects, then
/// the tenants, the versions and the backups.
///
/// Each write is a function of its number, so the tables and the journal are generated
/// independently and in constant memory, and still agree.
public final class GeneratedWrites {
  /// Holds the objects and backups. Like [#VERSIONED_BUCKET], it must exist if it is used.
  public static final String BUCKET = "generated";

  public static final String VERSIONED_BUCKET = "versioned";
  public static final String VERSIONED_KEY = "state.json";
  public static final int ORIGINS = 12;

  static final int DATA_SHARDS = 6;
  static final int PARITY_SHARDS = 3;
  static final int DIGEST_BYTES = 32;
  static final int FOOTER_BYTES = 600;
  static final long PART_BYTES = 32L << 20;
  static final long QUOTA_BYTES = 1L << 40;
  static final long QUOTA_OBJECTS = 1_000_000;
  static final String CONTENT_TYPE = "application/octet-stream";
  static final String TENANT_PREFIX = "customer-";

  private static final int FOLDERS = 1_000;
  private static final int WRITES_PER_TENANT = 6;
  private static final int MAX_WRITES_PER_SESSION = 1_000_000;
  private static final int WRITES_PER_PACK = 12_000;
  private static final long IDS_PER_WRITE = 16;
  private static final long SMALL_BYTES = 16L << 10;
  private static final long LARGE_BYTES = 6L << 20;
  private static final Duration AGE = Duration.ofDays(1_095);
  private static final HexFormat HEX = HexFormat.of();

  private final StoreShape shape;
  private final List<String> originIds;
  private final List<String> incarnations;
  private final long baseSeq;
  private final Instant start = Instant.now().truncatedTo(ChronoUnit.DAYS).minus(AGE);
  private final int firstVersion;
  private final int firstBackup;
  private final int count;
  private final int writesPerSession;

  /// Continues a catalog that has its origins, but no objects.
  public GeneratedWrites(StoreShape shape, Connection catalog) throws SQLException {
    this.shape = shape;
    originIds = query(catalog, "SELECT origin_id FROM origin ORDER BY origin_id");
    incarnations = query(catalog, "SELECT incarnation FROM origin ORDER BY origin_id");
    baseSeq = Long.parseLong(query(catalog, "SELECT seq FROM change_sequence").getFirst());
    firstVersion = shape.objects() + shape.tenants() * WRITES_PER_TENANT;
    firstBackup = firstVersion + shape.versions();
    count = firstBackup + shape.backups() * (shape.parts() + 2);
    writesPerSession = Math.clamp(count / Math.max(1, shape.days()), 1, MAX_WRITES_PER_SESSION);
  }

  /// Returns the key of an object. Consecutive ones are in different folders, so key order differs
  /// from write order.
  public static String objectKey(int object) {
    return "folder-"
        + (FOLDERS + object % FOLDERS)
        + "/2026/object-"
        + HEX.toHexDigits(object)
        + ".dat";
  }

  StoreShape shape() {
    return shape;
  }

  int count() {
    return count;
  }

  /// Returns the number of write sessions, each of which stands for one run of the node.
  int sessions() {
    return Math.ceilDiv(count, writesPerSession);
  }

  Write firstOf(int session) {
    return get(session * writesPerSession);
  }

  /// The change after this write closes the session.
  Write lastOf(int session) {
    return get(Math.min(count, (session + 1) * writesPerSession) - 1);
  }

  long lastSeq() {
    return baseSeq + count + sessions();
  }

  Write get(int number) {
    if (number < shape.objects()) {
      return new Write(number, ChangeKind.OBJECT_COMMITTED, BUCKET, 0);
    }
    if (number < firstVersion) {
      int index = number - shape.objects();
      var kind =
          switch (index % WRITES_PER_TENANT) {
            case 0 -> ChangeKind.BUCKET_CREATED;
            case 1 -> ChangeKind.BUCKET_UPDATED;
            default -> ChangeKind.OBJECT_COMMITTED;
          };
      return new Write(number, kind, TENANT_PREFIX + index / WRITES_PER_TENANT, 0);
    }
    if (number < firstBackup) {
      return new Write(number, ChangeKind.OBJECT_COMMITTED, VERSIONED_BUCKET, 0);
    }
    int step = (number - firstBackup) % (shape.parts() + 2);
    var kind = step > shape.parts() ? ChangeKind.UPLOAD_COMPLETED : ChangeKind.PART_COMMITTED;
    return new Write(number, step == 0 ? ChangeKind.UPLOAD_CREATED : kind, BUCKET, step);
  }

  /// One change, with the version and the segment that it creates, if any.
  final class Write {
    final int number;
    final ChangeKind kind;
    final String bucket;

    /// The number of writes since its upload was created, which is also the number of a part.
    final int uploadStep;

    private Write(int number, ChangeKind kind, String bucket, int uploadStep) {
      this.number = number;
      this.kind = kind;
      this.bucket = bucket;
      this.uploadStep = uploadStep;
    }

    long seq() {
      return baseSeq + 1 + number + number / writesPerSession;
    }

    Instant time() {
      return start.plusMillis(AGE.toMillis() / count * number);
    }

    WriteId id() {
      return new WriteId(
          0x0123_4567_89ab_cdefL * (1 + number / writesPerSession),
          IDS_PER_WRITE * (number % writesPerSession));
    }

    String sessionId() {
      return HEX.toHexDigits(id().session());
    }

    long nextCounter() {
      return id().counter() + IDS_PER_WRITE;
    }

    Write upload() {
      return part(0);
    }

    Write part(int partNumber) {
      return get(number - uploadStep + partNumber);
    }

    boolean hasVersion() {
      return kind == ChangeKind.OBJECT_COMMITTED || kind == ChangeKind.UPLOAD_COMPLETED;
    }

    WriteId versionId() {
      return uploadStep == 0 ? id() : part(1).id();
    }

    boolean isNullVersion() {
      return !bucket.equals(VERSIONED_BUCKET);
    }

    boolean isCurrent() {
      return isNullVersion() || number == firstBackup - 1;
    }

    String key() {
      if (number >= firstBackup) {
        return "backups/" + upload().time() + ".tar";
      }
      return isNullVersion() ? objectKey(number) : VERSIONED_KEY;
    }

    String etag() {
      return HEX.formatHex(randomBytes(0, 16));
    }

    long sizeBytes() {
      return switch (kind) {
        case OBJECT_COMMITTED -> isPacked() ? SMALL_BYTES : LARGE_BYTES;
        case PART_COMMITTED -> PART_BYTES;
        case UPLOAD_COMPLETED -> PART_BYTES * shape.parts();
        default -> 0;
      };
    }

    boolean hasSegment() {
      return kind == ChangeKind.OBJECT_COMMITTED || kind == ChangeKind.PART_COMMITTED;
    }

    boolean isPacked() {
      return kind == ChangeKind.OBJECT_COMMITTED && number % 100 >= 10;
    }

    int dataShards() {
      return isPacked() ? 1 : DATA_SHARDS;
    }

    int shards() {
      return dataShards() + PARITY_SHARDS;
    }

    long shardBytes() {
      return sizeBytes() / dataShards() + 1024;
    }

    byte[] footerDigest() {
      return randomBytes(1, DIGEST_BYTES);
    }

    byte[] shardDigests() {
      return randomBytes(2, DIGEST_BYTES * shards());
    }

    String partChecksum() {
      return Base64.getEncoder().encodeToString(randomBytes(3, Long.BYTES));
    }

    WriteId attemptId(int shard) {
      return new WriteId(id().session(), id().counter() + 1 + shard);
    }

    String originId(int shard) {
      return originIds.get((number + shard) % ORIGINS);
    }

    String incarnation(int shard) {
      return incarnations.get((number + shard) % ORIGINS);
    }

    @Nullable PackRange packRange() {
      if (!isPacked()) {
        return null;
      }
      int index = number % writesPerSession;
      var pack = new PackName(id().session(), index / WRITES_PER_PACK);
      return new PackRange(pack.path(), (index % WRITES_PER_PACK) * shardBytes(), shardBytes());
    }

    /// Digests must not compress better than real ones.
    private byte[] randomBytes(int purpose, int length) {
      var bytes = new byte[length];
      new SplittableRandom(4L * number + purpose).nextBytes(bytes);
      return bytes;
    }
  }
}
