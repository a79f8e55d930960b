package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.vertx.core.Future;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests writes to a storage class that cannot take them.
class ClassOverflowTest extends ObjectTestBase {
  private static final List<String> FAST = List.of("disk-0", "disk-1");

  @BeforeEach
  void createClass() {
    var fast =
        StorageClass.of("fast", FAST, new ErasureLayout(1, 1))
            .withOverflow(new StorageClass.Overflow("standard", 80));
    var bus = fixture.env().bus();
    fixture.call(() ->
        bus.request(CatalogStorageClassContract.PUT_STORAGE_CLASS, new PutStorageClass(fast)));
    fixture.call(() ->
        bus.request(
            CatalogContract.UPDATE_BUCKET,
            UpdateBucket.ofStorageClass(ObjectFixture.BUCKET, "fast")));
  }

  private Segment putAndExpect(int size, String storageClass, @Nullable String assigned) {
    var body = ObjectFixture.randomBytes(size, size);
    var stored = fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    assertThat(segment.storageClass()).isEqualTo(storageClass);
    assertThat(segment.locations())
        .allMatch(location ->
            location.durable()
                && FAST.contains(location.originId()) == storageClass.equals("fast"));
    assertThat(stored.info().attributes().get(VersionAttributes.STORAGE_CLASS)).isEqualTo(assigned);
    assertContent("k", body);
    return segment;
  }

  @ParameterizedTest
  @CsvSource({"1000, 1+2", "1000000, 3+2"})
  void refusedWriteTakesTheLayoutOfTheOverflowClassAndStaysThere(int size, String layout) {
    fixture.origin("disk-1").selectable = false;
    assertThat(putAndExpect(size, StorageClass.STANDARD, StorageClass.STANDARD).layout())
        .hasToString(layout);

    fixture.origin("disk-1").selectable = true;
    assertThat(putAndExpect(size, "fast", null).layout()).hasToString("1+1");
  }

  @ParameterizedTest
  @CsvSource({"1000, FULL", "1000000, FULL", "1000000, FILLS_UP"})
  void writeOverflowsWhenAnOriginTurnsOutToBeFull(int size, Fault fault) {
    fixture.origin("disk-1").fault = fault;
    putAndExpect(size, StorageClass.STANDARD, StorageClass.STANDARD);
  }

  @Test
  void classPastItsLevelIsTriedLast() {
    var origins =
        FAST.stream()
            .map(id ->
                OriginState.planned(
                    id, OriginKind.LOCAL, "/", id, 1_000_000_000_000L, 810_000_000_000L))
            .map(state -> new OriginSpace(state.withStorageClass("fast"), true, 0, 0, null))
            .toList();
    var space = new PoolSpace(origins, 1);
    fixture.call(() -> {
      var bus = fixture.env().bus();
      bus.handle(OriginCapacityContract.GET_POOL_SPACE, _ -> Future.succeededFuture(space));
      return bus.registered();
    });
    putAndExpect(STRIPE, StorageClass.STANDARD, StorageClass.STANDARD);

    fixture.origins.forEach(origin -> origin.selectable = FAST.contains(origin.id));
    putAndExpect(STRIPE, "fast", null);
  }
}
