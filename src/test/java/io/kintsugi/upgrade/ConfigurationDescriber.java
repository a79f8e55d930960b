package io.kintsugi.upgrade;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.common.config.AnalyticsOptions;
import io.kintsugi.common.config.ClientConfig;
import io.kintsugi.common.config.NodeOptions;
import io.kintsugi.common.config.ServeOptions;
import io.kintsugi.contract.origin.OriginKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Describes the keys that the parser of `kintsugi.toml` binds, and the environment variables that
/// the programs look up.
final class ConfigurationDescriber {
  /// Finds the lookups of commands that cannot be run here.
  private static final Pattern LOOKUP =
      Pattern.compile("\\b(?:get|getOrDefault|variable)\\(\\s*(?:\\w+, )?\"(KINTSUGI_\\w+)\"");

  private static final Pattern SHELL_LOOKUP = Pattern.compile("\\$\\{(KINTSUGI_\\w+|NODE_ROLE):");

  /// The variables without which others are not looked up.
  private static final Map<String, String> ENABLING_VARIABLES =
      Map.of(
          "KINTSUGI_LDAP_URL", "ldaps://ldap.example.com",
          "KINTSUGI_LDAP_USER_BASE", "dc=example,dc=com",
          "KINTSUGI_ADMIN_TOKEN", "0123456789abcdef",
          "KINTSUGI_CLUSTER_ADDRESS", "127.0.0.1",
          "KINTSUGI_PEERS", "127.0.0.1",
          "KINTSUGI_CLUSTER_CERTS", "certs",
          "KINTSUGI_OIDC_ISSUER", "https://login.example.com",
          "KINTSUGI_OIDC_CLIENT_ID", "kintsugi",
          "KINTSUGI_USER_X_NAME", "ann");

  private final InterfaceDescription description = new InterfaceDescription();

  private ConfigurationDescriber() {}

  static InterfaceDescription describe() throws IOException, ReflectiveOperationException {
    var describer = new ConfigurationDescriber();
    describer.addFile();
    describer.addVariables();
    return describer.description;
  }

  private void addFile() throws ReflectiveOperationException {
    var root = Class.forName(NodeOptions.class.getPackageName() + ".TomlConfig");
    var field = root.getDeclaredField("MAPPER");
    field.setAccessible(true);
    var mapper = (ObjectMapper) requireNonNull(field.get(null));
    addTable("key ", mapper.constructType(root), mapper.getDeserializationConfig());
    for (var kind : OriginKind.values()) {
      var subject = "origin kind " + kind.label();
      kind.settings().forEach(name -> description.add(subject, name));
      kind.requiredSettings().forEach(name -> description.add(subject, "!requires:" + name));
    }
  }

  private void addTable(String prefix, JavaType table, DeserializationConfig config) {
    for (var property : config.introspect(table).findProperties()) {
      var names = new ArrayList<>(List.of(property.getName()));
      var aliases =
          config.getAnnotationIntrospector().findPropertyAliases(property.getPrimaryMember());
      if (aliases != null) {
        aliases.forEach(alias -> names.add(alias.getSimpleName()));
      }
      names.forEach(name -> addValue(prefix + name, property.getPrimaryType(), config));
    }
  }

  private void addValue(String subject, JavaType type, DeserializationConfig config) {
    if (type.isContainerType()) {
      addValue(subject + (type.isMapLikeType() ? ".*" : "[]"), type.getContentType(), config);
    } else if (type.getRawClass().getPackageName().startsWith("io.kintsugi")) {
      addTable(subject + ".", type, config);
    } else {
      description.add(subject, type.getRawClass().getSimpleName());
    }
  }

  private void addVariables() throws IOException {
    new NodeOptions().resolve(new WatchedEnvironment("dev", Map.of()));
    new ServeOptions().resolve(new WatchedEnvironment("serve", Map.of()));
    new ServeOptions()
        .resolve(
            new WatchedEnvironment(
                "serve", Map.of("KINTSUGI_TLS", "off", "KINTSUGI_LISTEN", "127.0.0.1")));
    new AnalyticsOptions().resolve(false, new WatchedEnvironment("control", Map.of()));
    new AnalyticsOptions().resolve(true, new WatchedEnvironment("worker", Map.of("NODE_ID", "1")));
    ClientConfig.load(new WatchedEnvironment("mount", Map.of()));
    addLookups("bin/kintsugi", SHELL_LOOKUP, "launcher");
    addLookups("src/main/java/io/kintsugi/Main.java", LOOKUP, "serve");
    addLookups("src/main/java/io/kintsugi/tool/cli", LOOKUP, "client");
  }

  private void addLookups(String path, Pattern lookup, String reader) throws IOException {
    try (var files = Files.walk(Path.of(path))) {
      for (var file : files.filter(Files::isRegularFile).toList()) {
        lookup
            .matcher(Files.readString(file))
            .results()
            .forEach(match -> description.add("variable " + match.group(1), reader));
      }
    }
  }

  /// Adds each variable that is looked up to the description.
  private final class WatchedEnvironment extends AbstractMap<String, String> {
    private final String reader;
    private final Map<String, String> values = new HashMap<>(ENABLING_VARIABLES);

    WatchedEnvironment(String reader, Map<String, String> moreValues) {
      this.reader = reader;
      values.putAll(moreValues);
    }

    @Override
    public @Nullable String get(Object name) {
      description.add("variable " + name, reader);
      return values.get(name);
    }

    @Override
    public Set<Map.Entry<String, String>> entrySet() {
      return values.entrySet();
    }
  }
}
