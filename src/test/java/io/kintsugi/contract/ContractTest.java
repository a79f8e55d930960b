package io.kintsugi.contract;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.kintsugi.contract.model.ErasureLayout;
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
  private static final List<Class<?>> TYPES =
      new ClassFileImporter()
              .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
              .importPackages("io.kintsugi.contract")
              .stream()
              .<Class<?>>map(JavaClass::reflect)
              .sorted(java.util.Comparator.comparing(Class::getName))
              .toList();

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
    var page = Files.readString(Path.of("docs/reference/event-bus.md"));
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

  private static List<Field> addressFields() {
    var fields = new ArrayList<Field>();
    for (var type : TYPES) {
      for (var field : type.getDeclaredFields()) {
        if (field.getType() == RpcMethod.class || field.getType() == Topic.class) {
          fields.add(field);
        }
      }
    }
    return fields;
  }

  private static String address(Field field) throws ReflectiveOperationException {
    var value = field.get(null);
    return value instanceof RpcMethod<?, ?> call ? call.address() : ((Topic<?>) value).address();
  }

  private static Object randomValue(Type type, Random random) {
    if (type instanceof ParameterizedType parameterized) {
      var arguments = parameterized.getActualTypeArguments();
      return parameterized.getRawType() == List.class
          ? List.of(randomValue(arguments[0], random), randomValue(arguments[0], random))
          : Map.of(randomValue(arguments[0], random), randomValue(arguments[1], random));
    }
    var c = (Class<?>) type;
    if (c == ErasureLayout.class) {
      return new ErasureLayout(1 + random.nextInt(16), random.nextInt(9));
    }
    if (c.isRecord()) {
      return randomRecord(c, random);
    }
    if (c.isEnum()) {
      var constants = c.getEnumConstants();
      return constants[random.nextInt(constants.length)];
    }
    return switch (c.getSimpleName()) {
      case "int", "Integer" -> random.nextInt();
      case "long", "Long" -> random.nextLong();
      case "double", "Double" -> random.nextInt(1000) / 8.0;
      case "boolean", "Boolean" -> random.nextBoolean();
      case "Instant" -> Instant.ofEpochMilli(random.nextInt(Integer.MAX_VALUE));
      case "InlineBytes" -> InlineBytes.of(Integer.toString(random.nextInt()).getBytes(UTF_8));
      case "String" -> "text \"ü\u0000\uD83D\uDE00 " + random.nextInt();
      default -> throw new AssertionError("No random value generator for " + c);
    };
  }

  private static Object randomRecord(Class<?> type, Random random) {
    var components = type.getRecordComponents();
    var types = new Class<?>[components.length];
    var values = new Object[components.length];
    for (int i = 0; i < components.length; i++) {
      types[i] = components[i].getType();
      values[i] = randomValue(components[i].getGenericType(), random);
    }
    try {
      var constructor = type.getDeclaredConstructor(types);
      return constructor.newInstance(values);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(type.toString(), e);
    }
  }

  private static Object get(RecordComponent component, Object record) {
    try {
      return component.getAccessor().invoke(record);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(component.getName(), e);
    }
  }
}
