package io.kintsugi.common.config;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.IdentityContract.DeclaredKey;
import io.kintsugi.contract.access.IdentityContract.DeclaredUser;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.BucketNames;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The storage classes, buckets, users and keys that the configuration file and the environment
/// declare.
///
/// An error names the declaration, but repeats no value that could be a misplaced secret.
///
/// @param secretFiles those that the configuration file names
/// @param bucketClasses the storage class of each bucket that names one
public record DeclaredSetup(
    List<DeclaredBucket> buckets,
    List<DeclaredUser> users,
    List<Path> secretFiles,
    List<DeclaredClass> storageClasses,
    Map<String, String> bucketClasses) {
  /// A bucket that must exist.
  ///
  /// @param versioning whether to enable it, unless it has been configured before
  /// @param softDeleteSeconds the shortest period that it may have
  /// @param anonymous the level of `mc anonymous set` with which it is created, or empty
  public record DeclaredBucket(
      String name, boolean versioning, long softDeleteSeconds, String anonymous) {
    private DeclaredBucket merge(DeclaredBucket other) {
      long seconds = Math.max(softDeleteSeconds, other.softDeleteSeconds);
      var level = anonymous.isEmpty() ? other.anonymous : anonymous;
      return new DeclaredBucket(name, versioning || other.versioning, seconds, level);
    }

    /// Returns the bucket policy that `mc anonymous set` writes, or null for a private bucket.
    public @Nullable String policy() {
      var onBucket = new TreeSet<>(List.of("s3:GetBucketLocation"));
      var onObjects = new TreeSet<String>();
      if (anonymous.equals("download") || anonymous.equals("public")) {
        onBucket.add("s3:ListBucket");
        onObjects.add("s3:GetObject");
      }
      if (anonymous.equals("upload") || anonymous.equals("public")) {
        onBucket.add("s3:ListBucketMultipartUploads");
        onObjects.addAll(List.of("s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"));
        onObjects.addAll(List.of("s3:DeleteObject", "s3:PutObject"));
      }
      var statements = List.of(allowAll(onBucket, name), allowAll(onObjects, name + "/*"));
      var policy = JsonObject.of("Version", "2012-10-17", "Statement", statements);
      return anonymous.isEmpty() ? null : policy.encode();
    }

    private static JsonObject allowAll(Set<String> actions, String resource) {
      return JsonObject.of("Effect", "Allow", "Principal", JsonObject.of("AWS", List.of("*")))
          .put("Action", List.copyOf(actions))
          .put("Resource", List.of("arn:aws:s3:::" + resource));
    }
  }

  private static final String BUCKETS_VARIABLE = "KINTSUGI_BUCKETS";
  private static final String VERSIONING_SUFFIX = "(?i):versioning";
  private static final Pattern ANONYMOUS_SUFFIX =
      Pattern.compile("(?i):anonymous=(download|upload|public)(?=:|$)");
  private static final String USER_PREFIX = "KINTSUGI_USER_";
  private static final Pattern USER_VARIABLE =
      Pattern.compile(
          USER_PREFIX + "(\\w+?)_(NAME|POLICIES|GRANTS|(?:ACCESS|SECRET)_KEY(?:_FILE)?)");

  public DeclaredSetup {
    buckets = List.copyOf(buckets);
    users = List.copyOf(users);
    secretFiles = List.copyOf(secretFiles);
    storageClasses = List.copyOf(storageClasses);
    bucketClasses = Map.copyOf(bucketClasses);
  }

  public boolean isEmpty() {
    return buckets.isEmpty() && users.isEmpty() && storageClasses.isEmpty();
  }

  /// Throws [StartupException] for an invalid declaration.
  ///
  /// @param configuredKey the access key that has all rights, or null if there is none
  static DeclaredSetup resolve(
      NodeMode mode, Map<String, String> env, TomlConfig file, @Nullable String configuredKey) {
    var builder = new Builder(mode, configuredKey);
    requireNonNullElse(file.buckets(), List.<TomlConfig.BucketTable>of())
        .forEach(table ->
            builder.addBucket(
                "[[buckets]] name",
                table.name(),
                Boolean.TRUE.equals(table.versioning()),
                parseSoftDelete("[[buckets]] soft_delete", table.softDelete()),
                ""));
    for (var declared : split(env.get(BUCKETS_VARIABLE))) {
      var suffix = ANONYMOUS_SUFFIX.matcher(declared);
      var anonymous = suffix.find() ? suffix.group(1).toLowerCase(Locale.ROOT) : "";
      var entry = suffix.replaceFirst("");
      var plain = entry.replaceFirst(VERSIONING_SUFFIX + "(?=:|$)", "");
      var parts = plain.split("(?i):soft-delete=", 2);
      long seconds =
          parts.length == 1 ? 0 : parseSoftDelete(BUCKETS_VARIABLE + ": soft-delete", parts[1]);
      builder.addBucket(BUCKETS_VARIABLE, parts[0], !plain.equals(entry), seconds, anonymous);
    }
    requireNonNullElse(file.users(), List.<TomlConfig.UserTable>of()).forEach(builder::addUser);
    labelsOf(env).forEach(label -> builder.addUser(env, label));
    return builder.build(
        DeclaredClass.resolve(requireNonNullElse(file.storageClasses(), List.of())),
        readBucketClasses(file));
  }

  private static Map<String, String> readBucketClasses(TomlConfig file) {
    var classes = new HashMap<String, String>();
    for (var table : requireNonNullElse(file.buckets(), List.<TomlConfig.BucketTable>of())) {
      if (table.name() != null && table.storageClass() != null) {
        var other = classes.put(table.name(), table.storageClass());
        require(
            other == null || other.equalsIgnoreCase(table.storageClass()),
            "[[buckets]] " + table.name(),
            "has two storage classes");
      }
    }
    return classes;
  }

  static long parseSoftDelete(String setting, @Nullable String text) {
    return SettingResolver.parse(
        setting, requireNonNullElse(text, "off"), DurationFormat::parseSoftDeleteSeconds);
  }

  private static Set<String> labelsOf(Map<String, String> env) {
    var labels = new TreeSet<String>();
    env.forEach((variable, value) -> {
      if (variable.startsWith(USER_PREFIX) && !value.isEmpty()) {
        var matcher = USER_VARIABLE.matcher(variable);
        require(
            matcher.matches(),
            variable,
            "is unknown. After the user it must end in _NAME, _POLICIES, _ACCESS_KEY, _SECRET_KEY,"
                + " _SECRET_KEY_FILE or _GRANTS");
        labels.add(matcher.group(1));
      }
    });
    return labels;
  }

  private static List<String> split(@Nullable String list) {
    return SettingResolver.split(requireNonNullElse(list, ""));
  }

  private static void require(boolean condition, String setting, String problem) {
    if (!condition) {
      throw new StartupException(setting + " " + problem);
    }
  }

  /// Merges the declarations of the same bucket or user.
  private static final class Builder {
    private final NodeMode mode;
    private final @Nullable String configuredKey;
    private final Map<String, DeclaredBucket> buckets = new TreeMap<>();
    private final Map<String, Set<String>> policies = new TreeMap<>();
    private final Map<String, List<DeclaredKey>> keys = new HashMap<>();
    private final Set<String> accessKeys = new HashSet<>();
    private final List<Path> secretFiles = new ArrayList<>();

    Builder(NodeMode mode, @Nullable String configuredKey) {
      this.mode = mode;
      this.configuredKey = configuredKey;
    }

    void addBucket(
        String setting,
        @Nullable String declared,
        boolean versioning,
        long seconds,
        String anonymous) {
      var name = requireNonNullElse(declared, "");
      require(
          BucketNames.isWellFormed(name),
          setting,
          "must be " + BucketNames.RULE + ", not '" + name + "'");
      var bucket = new DeclaredBucket(name, versioning, seconds, anonymous);
      buckets.merge(name, bucket, DeclaredBucket::merge);
    }

    void addUser(TomlConfig.UserTable table) {
      var name = requireNonNullElse(table.name(), "");
      require(AccessSyntax.isUserName(name), "[[users]] name", AccessSyntax.USER_NAME_RULE);
      var place = "[[users]] " + name + ": ";
      addPolicies(name, place + "policies", requireNonNullElse(table.policies(), List.of()));
      for (var key : requireNonNullElse(table.keys(), List.<TomlConfig.KeyTable>of())) {
        var secret = key.secretKey();
        require(
            (secret == null) != (key.secretFile() == null),
            place + "a key",
            "needs exactly one of secret_key and secret_file");
        if (key.secretFile() != null) {
          var file = ConfiguredPaths.parse(key.secretFile());
          secretFiles.add(file);
          secret = SecretFile.read(file).strip();
        }
        addKey(
            name,
            field -> place + field,
            key.accessKey(),
            requireNonNullElse(secret, ""),
            requireNonNullElse(key.grants(), Map.of()));
      }
    }

    void addUser(Map<String, String> env, String label) {
      UnaryOperator<String> variable =
          field -> USER_PREFIX + label + "_" + field.toUpperCase(Locale.ROOT);
      var name = env.getOrDefault(variable.apply("name"), "").strip();
      if (name.isEmpty()) {
        name = label.toLowerCase(Locale.ROOT).replace('_', '-');
      }
      require(AccessSyntax.isUserName(name), variable.apply("name"), AccessSyntax.USER_NAME_RULE);
      addPolicies(name, variable.apply("policies"), split(env.get(variable.apply("policies"))));
      var accessKey = SuppliedSecrets.read(env, variable.apply("access_key"));
      var secret = SuppliedSecrets.read(env, variable.apply("secret_key"));
      var grants = new HashMap<String, String>();
      for (var grant : split(env.get(variable.apply("grants")))) {
        var parts = grant.split("=", 2);
        require(
            parts.length == 2, variable.apply("grants"), "must be a list such as a=read,b=write");
        grants.put(parts[0], parts[1]);
      }
      if (secret != null) {
        addKey(name, variable, accessKey, secret, grants);
      } else {
        require(accessKey == null && grants.isEmpty(), variable.apply("secret_key"), "is missing");
      }
    }

    private void addPolicies(String user, String setting, List<String> names) {
      require(
          names.stream().allMatch(AccessSyntax::isGroupOrPolicyName),
          setting,
          AccessSyntax.NAME_RULE);
      require(
          names.isEmpty() || !user.equals(Principal.ADMIN_USER),
          setting,
          "cannot be set for the built-in user. Use grants, or another user.");
      policies.computeIfAbsent(user, _ -> new TreeSet<>()).addAll(names);
    }

    /// @param setting names a field of the key as the operator wrote it
    /// @param declaredId null for the name of the user
    private void addKey(
        String user,
        UnaryOperator<String> setting,
        @Nullable String declaredId,
        String secret,
        Map<String, String> declaredGrants) {
      var id = requireNonNullElse(declaredId, user);
      require(
          AccessSyntax.isAccessKey(id), setting.apply("access_key"), AccessSyntax.ACCESS_KEY_RULE);
      require(accessKeys.add(id), setting.apply("access_key"), "is declared twice");
      require(
          !id.equals(configuredKey),
          setting.apply("access_key"),
          "must differ from the administrator's access key");
      require(
          AccessSyntax.isSecretKey(secret),
          setting.apply("secret_key"),
          AccessSyntax.SECRET_KEY_RULE);
      require(
          mode == NodeMode.DEV || !secret.equals(NodeConfig.DEV_SECRET_KEY),
          setting.apply("secret_key"),
          "must not be the development secret, which is publicly known");
      var grants = new HashMap<String, GrantLevel>();
      declaredGrants.forEach((bucket, label) -> {
        var level = LabeledEnum.find(GrantLevel.class, label);
        require(
            AccessSyntax.isGrantTarget(bucket), setting.apply("grants"), AccessSyntax.GRANTS_RULE);
        require(
            level.isPresent(), setting.apply("grants"), "must have the level read, write or owner");
        grants.put(bucket, level.orElseThrow());
      });
      keys.computeIfAbsent(user, _ -> new ArrayList<>()).add(new DeclaredKey(id, secret, grants));
    }

    DeclaredSetup build(List<DeclaredClass> classes, Map<String, String> bucketClasses) {
      var users = new ArrayList<DeclaredUser>();
      policies.forEach((name, attached) ->
          users.add(
              new DeclaredUser(name, List.copyOf(attached), keys.getOrDefault(name, List.of()))));
      return new DeclaredSetup(
          List.copyOf(buckets.values()), users, secretFiles, classes, bucketClasses);
    }
  }
}
