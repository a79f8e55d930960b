package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Decides which directories are also keys.
///
/// In S3, `a/` is a key only if a client created it. A directory is therefore a key, or marker, if
/// the catalog records it as one. A directory that is empty on all sources is one too, because it
/// would otherwise be invisible in recursive listings and could not be deleted.
@Pure
public final class DirectoryMarkers {
  /// The MD5 of no bytes.
  public static final String ETAG = "d41d8cd98f00b204e9800998ecf8427e";

  private DirectoryMarkers() {}

  /// Returns the marker, or null if the directory is not one.
  ///
  /// @param directories the directory on each source that has it
  /// @param objects the metadata recorded for the key
  public static @Nullable Entry toEntry(
      List<SourceListEntry> directories, List<TreeObject> objects) {
    if (directories.isEmpty()
        || (objects.isEmpty() && !directories.stream().allMatch(SourceListEntry::emptyDirectory))) {
      return null;
    }
    var first = directories.getFirst();
    var info = objects.isEmpty() ? null : objects.getFirst().info();
    var fingerprint =
        info == null
            ? Objects.requireNonNull(first.fingerprint())
            : new Fingerprint(0, info.created(), null);
    var copies = new ArrayList<Copy>();
    for (var directory : directories) {
      var source = directory.source();
      var relation = copies.isEmpty() ? ReplicaRelation.CHOSEN : ReplicaRelation.SAME;
      copies.add(
          new Copy(
              source.originId(),
              TreePathMapper.toPath(source, first.key()),
              fingerprint,
              relation,
              null,
              null,
              null));
    }
    return new Entry(first.key(), fingerprint, ETAG, first.source().originId(), null, copies, info);
  }
}
