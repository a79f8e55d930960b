package io.kintsugi.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.bus.MessageEnvelope;
import io.kintsugi.core.stream.StreamFrame;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class JsonCodecTest {
  record Thing(String name, long sizeBytes, @Nullable String note, List<String> tags) {}

  record Empty() {}

  private static final Thing THING = new Thing("ä\n", Long.MAX_VALUE, null, List.of("a"));

  @Test
  void roundTripsRecord() {
    assertThat(JsonCodec.decode(JsonCodec.encode(THING), Thing.class)).isEqualTo(THING);
    assertThat(JsonCodec.decode(JsonCodec.encodeToString(THING), Thing.class)).isEqualTo(THING);
    assertThat(JsonCodec.decode(JsonCodec.encodeToString(new Empty()), Empty.class))
        .isEqualTo(new Empty());
  }

  @Test
  void ignoresUnknownFields() {
    var json = "{\"name\":\"n\",\"sizeBytes\":1,\"tags\":[],\"colour\":\"red\"}";
    assertThat(JsonCodec.decode(json, Thing.class)).isEqualTo(new Thing("n", 1, null, List.of()));
  }

  @Test
  void rejectsMissingPrimitive() {
    for (var json : List.of("{\"name\":\"n\"}", "{\"name\":\"n\",\"sizeBytes\":null}")) {
      assertThatThrownBy(() -> JsonCodec.decode(json, Thing.class))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("Thing");
    }
  }

  @Test
  void rejectsNonObjectJson() {
    for (var json : List.of("", "null", "[]", "{", "7")) {
      assertThatThrownBy(() -> JsonCodec.decode(json, Thing.class))
          .as(json)
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void envelopePassesReferenceUnlessJsonIsForced() {
    var codec = new MessageEnvelope.Codec(false);
    assertThat(codec.transform(MessageEnvelope.of(THING)).unwrap(Thing.class)).isSameAs(THING);
    var json =
        new MessageEnvelope.Codec(true).transform(MessageEnvelope.of(THING)).unwrap(Thing.class);
    assertThat(json).isEqualTo(THING).isNotSameAs(THING);
  }

  @Test
  void roundTripsEnvelopesAndFrames() {
    var wire = Buffer.buffer("head");
    new MessageEnvelope.Codec(false).encodeToWire(wire, MessageEnvelope.of(THING));
    var envelope = new MessageEnvelope.Codec(false).decodeFromWire(4, wire);
    assertThat(envelope.unwrap(Thing.class)).isEqualTo(THING);
    for (var kind : StreamFrame.Kind.values()) {
      var from = new StreamFrame.Address("stream.node-ä.1", 7);
      var frame = new StreamFrame(kind, 1L << 40, -1, from, Buffer.buffer("data"));
      var bytes = Buffer.buffer("head");
      new StreamFrame.Codec().encodeToWire(bytes, frame);
      assertThat(new StreamFrame.Codec().decodeFromWire(4, bytes)).isEqualTo(frame);
    }
  }
}
