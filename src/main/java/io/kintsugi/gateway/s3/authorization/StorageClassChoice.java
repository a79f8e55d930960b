package io.kintsugi.gateway.s3.authorization;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.Pure;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// What the header `x-amz-storage-class` of a write asks for, in a store that has classes.
///
/// @param storageClass the defined class that it stands for, or null for the class of the bucket
/// @param names all names of that choice, by any of which a policy can test it
/// @param permitted whether the caller may choose that class
/// @param stored whether the header is not the name of a class, and is validated and stored as in a
///   store without classes
@Pure
record StorageClassChoice(
    @Nullable String storageClass, List<String> names, boolean permitted, boolean stored) {
  /// Clients send S3's names without knowing of classes. Such a name therefore keeps working for a
  /// caller who may not use its class, as if it stood for none.
  static StorageClassChoice of(String header, StorageClasses classes, Principal caller) {
    if (StorageClass.normalize(header).equals(StorageClass.STANDARD)) {
      return new StorageClassChoice(null, List.of(StorageClass.STANDARD), true, false);
    }
    var resolved = classes.resolve(header);
    boolean permitted = resolved != null && classes.mayUse(caller, resolved);
    return resolved == null || (!permitted && StorageClasses.IMMEDIATE_S3_NAMES.contains(header))
        ? new StorageClassChoice(null, List.of(header), true, true)
        : new StorageClassChoice(resolved, classes.namesOf(resolved), permitted, false);
  }
}
