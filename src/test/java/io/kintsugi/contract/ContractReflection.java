package io.kintsugi.contract;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;

/// Enumerates the bus contracts and generates random messages for them.
public final class ContractReflection {
  static final List<Class<?>> TYPES = loadTypes();

  private ContractReflection() {}

  private static List<Class<?>> loadTypes() {
    var root = Path.of("target/classes");
    var directory = root.resolve(ContractReflection.class.getPackageName().replace('.', '/'));
    try (var files = Files.walk(directory)) {
      var types = new ArrayList<Class<?>>();
      for (var file : files.filter(Files::isRegularFile).sorted().toList()) {
        var name = root.relativize(file).toString().replaceFirst("\\.class$", "");
        types.add(Class.forName(name.replace('/', '.')));
      }
      return List.copyOf(types);
    } catch (IOException | ClassNotFoundException e) {
      throw new LinkageError("Cannot load the classes in " + directory, e);
    }
  }

  /// Returns the constants that declare methods and topics.
  public static List<Field> addressFields() {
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

  public static Object randomValue(Type type, Random random) {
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
}
