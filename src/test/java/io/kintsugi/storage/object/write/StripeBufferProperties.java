package io.kintsugi.storage.object.write;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.PartialManifest.Attributes;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.object.ObjectFixture;
import io.kintsugi.storage.object.read.StripeDecoder;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Round-trip properties of striping, encoding and decoding (A6).
class StripeBufferProperties {
  private static final WriteId WRITE = new WriteId(7, 9);

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
  void anyKShardsDecodeAnyRange(long seed) {
    var random = new Random(seed);
    var geometry = new ErasureGeometry(1 + random.nextInt(6), random.nextInt(4));
    int full = geometry.k() * StripeLayout.PAYLOAD_BYTES;
    var body = ObjectFixture.randomBytes(seed, 1 + random.nextInt(2 * full + 1000));
    var stripeLayout = new StripeLayout(geometry, body.length());
    var stripes = encodeStripes(stripeLayout, body, random);
    assertThat(stripes).hasSize(stripeLayout.stripes());
    for (var stripe : stripes) {
      int bytes = stripeLayout.stripeBytes(stripe.number());
      int from = random.nextInt(bytes);
      int to = from + 1 + random.nextInt(bytes - from);
      var decoder =
          new StripeDecoder(header(stripeLayout), ObjectFixture.KEY, stripe.number(), from, to);
      var outcome = decoder.decode(anyK(stripe, geometry, random));
      assertThat(outcome).isInstanceOf(StripeDecoder.Outcome.Decoded.class);
      var decoded = Buffer.buffer();
      ((StripeDecoder.Outcome.Decoded) outcome).buffers().forEach(decoded::appendBuffer);
      int begin = (int) stripeLayout.stripeOffset(stripe.number());
      assertThat(decoded.equals(body.getBuffer(begin + from, begin + to))).isTrue();
    }
  }

  /// Covers full stripes and single bytes at cell boundaries for every choice of k shards,
  /// including cells that are only padding.
  @ParameterizedTest
  @CsvSource({"2, 1", "3, 2", "4, 2", "6, 2", "6, 3", "8, 4", "10, 4", "12, 4"})
  void decodesEveryLossPatternAtCellBoundaries(int k, int m) {
    var random = new Random(k);
    var geometry = new ErasureGeometry(k, m);
    for (int size : new int[] {1, k - 1, k, k + 1, 2 * k + 1, 64 * k + 1}) {
      var body = ObjectFixture.randomBytes(size, size);
      var stripeLayout = new StripeLayout(geometry, size);
      var stripe = encodeStripes(stripeLayout, body, random).getFirst();
      int boundary = random.nextInt(k) * stripeLayout.cellBytes(0) % size;
      for (int shards = 0; shards < 1 << geometry.n(); shards++) {
        if (Integer.bitCount(shards) == k) {
          assertDecodes(body, stripeLayout, reads(stripe, shards), 0, size);
          assertDecodes(body, stripeLayout, reads(stripe, shards), boundary, boundary + 1);
        }
      }
    }
  }

  private static List<StripeDecoder.SourceBlock> reads(StripeBuffer stripe, int shards) {
    return IntStream.range(0, stripe.blocks().length)
        .filter(index -> (shards >> index & 1) != 0)
        .mapToObj(
            index -> new StripeDecoder.SourceBlock(index, Buffer.buffer(stripe.blocks()[index])))
        .toList();
  }

  private static void assertDecodes(
      Buffer body,
      StripeLayout stripeLayout,
      List<StripeDecoder.SourceBlock> reads,
      int from,
      int to) {
    var outcome =
        new StripeDecoder(header(stripeLayout), ObjectFixture.KEY, 0, from, to).decode(reads);
    var decoded = Buffer.buffer();
    ((StripeDecoder.Outcome.Decoded) outcome).buffers().forEach(decoded::appendBuffer);
    if (!decoded.equals(body.getBuffer(from, to))) {
      var indexes = reads.stream().map(StripeDecoder.SourceBlock::index).toList();
      fail("%s, bytes %d to %d from shards %s", stripeLayout, from, to, indexes);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {11, 12, 13, 14, 15})
  void detectsSingleBitFlip(long seed) {
    var random = new Random(seed);
    var geometry = new ErasureGeometry(1 + random.nextInt(4), 1 + random.nextInt(3));
    var body = ObjectFixture.randomBytes(seed, 1 + random.nextInt(3000));
    var stripeLayout = new StripeLayout(geometry, body.length());
    var stripe = encodeStripes(stripeLayout, body, random).getFirst();
    var reads = anyK(stripe, geometry, random);
    var victim = reads.get(random.nextInt(reads.size()));
    // A read needs neither the CRC nor the places of further tags.
    int position =
        random.nextBoolean()
            ? random.nextInt(4, 56)
            : random.nextInt(StripeLayout.BLOCK_HEADER_BYTES, victim.block().length());
    victim
        .block()
        .setByte(position, (byte) (victim.block().getByte(position) ^ (1 << random.nextInt(8))));
    var outcome =
        new StripeDecoder(
                header(stripeLayout), ObjectFixture.KEY, 0, 0, stripeLayout.stripeBytes(0))
            .decode(reads);
    assertThat(outcome).isInstanceOf(StripeDecoder.Outcome.Corrupt.class);
    var findings = ((StripeDecoder.Outcome.Corrupt) outcome).findings();
    assertThat(findings).hasSize(1);
    assertThat(findings.getFirst().index()).isEqualTo(victim.index());
    assertThat(findings.getFirst().verdict()).isNotEqualTo(ShardBlock.BlockStatus.GOOD);
  }

  private static ShardHeader header(StripeLayout layout) {
    return ShardHeader.of(WRITE, 0, layout, 500);
  }

  private static List<StripeBuffer> encodeStripes(
      StripeLayout stripeLayout, Buffer body, Random random) {
    var draft =
        new PartialManifest(
            WRITE,
            "bucket",
            "key",
            WRITE.toString(),
            null,
            PartialManifest.Segment.single(body.length()),
            Instant.EPOCH,
            Attributes.NONE,
            stripeLayout.geometry());
    var encoder = new StripeEncoder(draft, ObjectFixture.KEY);
    var filler = new StripeFiller(stripeLayout);
    var stripes = new ArrayList<StripeBuffer>();
    for (int position = 0; position < body.length(); ) {
      int end = Math.min(body.length(), position + 1 + random.nextInt(300_000));
      var piece = body.getBuffer(position, end);
      for (int taken = 0; taken < piece.length(); ) {
        taken += filler.append(piece, taken);
        var stripe = filler.poll();
        if (stripe != null) {
          stripes.add(encoder.encode(Objects.requireNonNull(stripe)));
        }
      }
      position = end;
    }
    assertThat(filler.isFull()).isTrue();
    return stripes;
  }

  private static List<StripeDecoder.SourceBlock> anyK(
      StripeBuffer stripe, ErasureGeometry geometry, Random random) {
    var indexes = new ArrayList<>(IntStream.range(0, geometry.n()).boxed().toList());
    Collections.shuffle(indexes, random);
    return indexes.subList(0, geometry.k()).stream()
        .sorted()
        .map(index -> new StripeDecoder.SourceBlock(index, Buffer.buffer(stripe.blocks()[index])))
        .toList();
  }
}
