package io.kintsugi.contract;

import static io.kintsugi.contract.ContractReflection.TYPES;
import static io.kintsugi.contract.ContractReflection.addressFields;
import static io.kintsugi.contract.ContractReflection.randomValue;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Checks that every bus message is immutable, survives serialization and is documented (F1).
class ContractTest {
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void recordsSurviveJsonRoundTrip(long seed) {
    var random = new Random(seed);
    for (var type : TYPES) {
      if (type.isRecord()) {
        var sent = (Record) randomValue(type, random);
        assertThat(JsonCodec.decode(JsonCodec.encode(sent), type))
            .as(type.getSimpleName())
            .isEqualTo(sent);
      }
    }
  }

  @Test
  void recordComponentsAreImmutable() {
    for (var type : TYPES) {
      if (type.isRecord()) {
        for (var component : type.getRecordComponents()) {
          assertThat(isImmutable(component.getGenericType()))
              .as("%s.%s", type.getSimpleName(), component.getName())
              .isTrue();
        }
      }
    }
  }

  private static boolean isImmutable(Type type) {
    if (type instanceof ParameterizedType parameterized) {
      return List.of(List.class, Map.class).contains((Class<?>) parameterized.getRawType())
          && List.of(parameterized.getActualTypeArguments()).stream()
              .allMatch(ContractTest::isImmutable);
    }
    return type instanceof Class<?> c
        && (c.isPrimitive()
            || c.isEnum()
            || c.isRecord()
            || List.of(
                    String.class,
                    Instant.class,
                    InlineBytes.class,
                    Long.class,
                    Integer.class,
                    Double.class,
                    Boolean.class)
                .contains(c));
  }

  @Test
  void constructorsCopyCollections() {
    for (var type : TYPES) {
      if (type.isRecord()) {
        for (var component : type.getRecordComponents()) {
          if (component.getType() == List.class && !isNullable(component)) {
            var list = (List<?>) get(component, randomValue(type, new Random(7)));
            assertThat(list).as("%s.%s", type, component.getName()).isEqualTo(List.copyOf(list));
            assertThat(list.getClass().getName()).contains("ImmutableCollections");
          }
        }
      }
    }
  }

  private static boolean isNullable(RecordComponent component) {
    return List.of(component.getAnnotatedType().getAnnotations()).stream()
        .anyMatch(annotation -> annotation.annotationType().getSimpleName().equals("Nullable"));
  }

  @Test
  void addressesAreUniqueAndNamedAfterTheirConstants() throws ReflectiveOperationException {
    var seen = new TreeMap<String, String>();
    for (var field : addressFields()) {
      var address = address(field);
      var kind = field.getType() == RpcMethod.class ? "call" : "event";
      var name = field.getName().toLowerCase(Locale.ROOT).replace('_', '-');
      assertThat(address).matches("[a-z0-9]+\\." + kind + "\\." + name + "\\.v[0-9]+");
      assertThat(seen.put(address, field.toString())).as(address).isNull();
    }
    assertThat(seen).isNotEmpty();
  }

  @Test
  void protocolReferenceListsExactlyTheDeclaredAddresses() throws Exception {
    var page = Files.readString(Path.of("docs/contributing/event-bus.md"));
    var documented = new ArrayList<String>();
    var matcher =
        java.util.regex.Pattern.compile("`([a-z0-9]+\\.(?:call|event)\\.[a-z0-9-]+\\.v[0-9]+)`")
            .matcher(page);
    while (matcher.find()) {
      documented.add(matcher.group(1));
    }
    var declared = new ArrayList<String>();
    for (var field : addressFields()) {
      declared.add(address(field));
    }
    assertThat(documented).containsExactlyInAnyOrderElementsOf(declared);
  }

  private static String address(Field field) throws ReflectiveOperationException {
    var value = field.get(null);
    return value instanceof RpcMethod<?, ?> call ? call.address() : ((Topic<?>) value).address();
  }

  private static Object get(RecordComponent component, Object record) {
    try {
      return component.getAccessor().invoke(record);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(component.getName(), e);
    }
  }
}
