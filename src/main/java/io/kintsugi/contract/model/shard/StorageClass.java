package io.kintsugi.contract.model.shard;

import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// A named set of origins with a layout. See ADR 25.
///
/// @param name in lower case
/// @param origins the ids of its origins, which are in no other class
/// @param s3Names the names of S3 that stand for it, in upper case
/// @param overflow null if a write that does not fit fails
/// @param users who may choose it, besides administrators
/// @param version incremented by each change; 0 for a class that is not stored yet
public record StorageClass(
    String name,
    List<String> origins,
    ErasureLayout layout,
    List<String> s3Names,
    @Nullable Overflow overflow,
    List<String> users,
    long version) {
  /// The built-in class, which consists of the origins that are in no other.
  public static final String STANDARD = "STANDARD";

  /// Stands among the `users` for everyone who has a credential.
  public static final String EVERY_USER = "*";

  /// Where data goes once a class is fuller than `percent`.
  public record Overflow(String storageClass, int percent) {
    public Overflow {
      storageClass = normalize(storageClass);
    }
  }

  public StorageClass {
    name = normalize(name);
    origins = List.copyOf(origins);
    s3Names = s3Names.stream().map(s3Name -> s3Name.toUpperCase(Locale.ROOT)).toList();
    users = List.copyOf(users);
  }

  /// Describes a new class that only administrators may choose.
  public static StorageClass of(String name, List<String> origins, ErasureLayout layout) {
    return new StorageClass(name, origins, layout, List.of(), null, List.of(), 0);
  }

  /// Returns the name of a class as it is stored.
  public static String normalize(String name) {
    var lower = name.toLowerCase(Locale.ROOT);
    return lower.equals("standard") ? STANDARD : lower;
  }

  public StorageClass withOrigins(List<String> value) {
    return new StorageClass(name, value, layout, s3Names, overflow, users, version);
  }

  public StorageClass withS3Names(List<String> value) {
    return new StorageClass(name, origins, layout, value, overflow, users, version);
  }

  public StorageClass withOverflow(@Nullable Overflow value) {
    return new StorageClass(name, origins, layout, s3Names, value, users, version);
  }

  public StorageClass withUsers(List<String> value) {
    return new StorageClass(name, origins, layout, s3Names, overflow, value, version);
  }

  public StorageClass withVersion(long value) {
    return new StorageClass(name, origins, layout, s3Names, overflow, users, value);
  }
}
