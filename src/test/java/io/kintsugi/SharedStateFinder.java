package io.kintsugi;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaField;
import com.tngtech.archunit.core.domain.JavaModifier;
import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// Finds the places through which verticles could share mutable objects. A type counts as mutable
/// unless it is known or can be shown not to be.
final class SharedStateFinder {
  /// Library types that are immutable, or stateless once they are configured.
  private static final Set<String> STATELESS_TYPES =
      Set.of(
          "com.fasterxml.jackson.core.JsonFactory",
          "com.fasterxml.jackson.databind.ObjectMapper",
          "com.fasterxml.jackson.databind.json.JsonMapper",
          "com.fasterxml.jackson.databind.node.JsonNodeFactory",
          "com.fasterxml.jackson.dataformat.toml.TomlMapper",
          "com.fasterxml.jackson.dataformat.yaml.YAMLMapper",
          "com.google.protobuf.util.JsonFormat$Parser",
          "java.math.BigDecimal",
          "java.math.BigInteger",
          "java.math.MathContext",
          "java.nio.file.OpenOption",
          "java.nio.file.Path",
          "java.nio.file.attribute.FileAttribute",
          "java.security.SecureRandom",
          "java.util.Comparator",
          "java.util.HexFormat",
          "java.util.UUID",
          "java.util.regex.Pattern",
          "javax.xml.stream.XMLInputFactory",
          "jdk.incubator.vector.VectorSpecies",
          "org.slf4j.Logger");

  private static final String IMMUTABLE_JDK_TYPES =
      "java\\.(time\\..*|lang\\.(String|Boolean|Integer|Long|Double|Class|Record|invoke\\.\\w+Handle"
          + "|invoke\\.MethodType|foreign\\.Linker.*))";

  private SharedStateFinder() {}

  /// Returns the classes that use Vert.x shared data.
  static Set<String> findSharedDataUsers(JavaClasses classes) {
    return classes.stream()
        .filter(type ->
            type.getDirectDependenciesFromSelf().stream()
                .anyMatch(dependency ->
                    dependency
                        .getTargetClass()
                        .getPackageName()
                        .equals("io.vertx.core.shareddata")))
        .map(JavaClass::getSimpleName)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /// Returns `Class.field` for each static field that is not final or has a mutable value.
  static Set<String> findMutableStatics(JavaClasses classes) {
    return classes.stream()
        .filter(type -> !type.getPackageName().startsWith("io.kintsugi.gateway.rest.grpc.proto"))
        .flatMap(type -> type.getFields().stream())
        .filter(field -> has(field, JavaModifier.STATIC) && !has(field, JavaModifier.SYNTHETIC))
        .filter(field -> !has(field, JavaModifier.FINAL) || hasMutableValue(field))
        .map(field -> field.getOwner().getSimpleName() + "." + field.getName())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static boolean hasMutableValue(JavaField field) {
    if (!isCollection(field.getRawType())) {
      return isMutable(field.getRawType(), new HashSet<>());
    }
    try {
      var reflected = field.reflect();
      reflected.setAccessible(true);
      return !reflected.get(null).getClass().getName().matches(".*(Immutable|Unmodifiable).*");
    } catch (IllegalAccessException e) {
      throw new LinkageError(field.getFullName(), e);
    }
  }

  /// A class of this project is immutable if its fields are. Records copy their collections.
  private static boolean isMutable(JavaClass type, Set<JavaClass> visited) {
    if (type.isPrimitive() || !visited.add(type)) {
      return false;
    }
    if (type.isArray()) {
      return true;
    }
    if (!type.getPackageName().startsWith("io.kintsugi")) {
      return !type.isEnum()
          && !type.getName().matches(IMMUTABLE_JDK_TYPES)
          && !STATELESS_TYPES.contains(type.getName());
    }
    return type.getAllSubclasses().stream().anyMatch(subtype -> isMutable(subtype, visited))
        || type.getAllFields().stream()
            .filter(field -> field.getOwner().getPackageName().startsWith("io.kintsugi"))
            .filter(field -> !has(field, JavaModifier.STATIC))
            .filter(
                field -> !((type.isRecord() || type.isEnum()) && isCollection(field.getRawType())))
            .anyMatch(
                field -> !has(field, JavaModifier.FINAL) || isMutable(field.getRawType(), visited));
  }

  private static boolean isCollection(JavaClass type) {
    return type.isAssignableTo(Collection.class) || type.isAssignableTo(Map.class);
  }

  private static boolean has(JavaField field, JavaModifier modifier) {
    return field.getModifiers().contains(modifier);
  }
}
