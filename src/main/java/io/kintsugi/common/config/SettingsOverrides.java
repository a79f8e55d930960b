package io.kintsugi.common.config;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.lang.reflect.RecordComponent;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Applies the `config` object of an entry in `verticles.json` to the verticle's settings record.
///
/// Each key names a member. An object changes the members of a nested record, except that those of
/// a `@JsonUnwrapped` one are named directly.
public final class SettingsOverrides {
  private static final ObjectMapper MAPPER = new ObjectMapper();

  private SettingsOverrides() {}

  /// Returns a changed copy. Throws [IllegalArgumentException] for an unknown key or a bad value.
  public static <S extends Record> S apply(S settings, Map<?, ?> overrides) {
    var unused = new HashMap<>(overrides);
    S changed = unused.isEmpty() ? settings : replaceMembers(settings, unused);
    if (!unused.isEmpty()) {
      throw new IllegalArgumentException("Unknown settings " + unused.keySet());
    }
    return changed;
  }

  /// Returns the keys that the `config` of a settings record may have.
  public static Stream<String> keysOf(Class<?> settings) {
    return Stream.of(settings.getRecordComponents())
        .flatMap(member ->
            member.getAccessor().isAnnotationPresent(JsonUnwrapped.class)
                ? keysOf(member.getType())
                : Stream.of(member.getName()));
  }

  @SuppressWarnings("unchecked") // The copy has the class of the original.
  private static <S extends Record> S replaceMembers(S settings, Map<?, ?> unused) {
    var members = settings.getClass().getRecordComponents();
    var types = Stream.of(members).map(RecordComponent::getType).toArray(Class<?>[]::new);
    @Nullable Object[] values = new Object[members.length];
    try {
      for (int i = 0; i < members.length; i++) {
        values[i] = replace(members[i], members[i].getAccessor().invoke(settings), unused);
      }
      return (S) settings.getClass().getConstructor(types).newInstance(values);
    } catch (ReflectiveOperationException e) {
      throw e.getCause() instanceof RuntimeException invalid
          ? invalid
          : new IllegalStateException("Cannot copy " + settings.getClass(), e);
    }
  }

  private static @Nullable Object replace(
      RecordComponent member, @Nullable Object current, Map<?, ?> unused) {
    if (current instanceof Record nested
        && member.getAccessor().isAnnotationPresent(JsonUnwrapped.class)) {
      return replaceMembers(nested, unused);
    }
    var value = unused.remove(member.getName());
    if (current instanceof Record nested && value instanceof Map<?, ?> overrides) {
      return apply(nested, overrides);
    }
    try {
      return value == null
          ? current
          : MAPPER.convertValue(value, MAPPER.constructType(member.getGenericType()));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "Invalid setting " + member.getName() + ": " + e.getMessage(), e);
    }
  }
}
