package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogTreeContract.FindFileRecords;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.maintenance.CorruptReplicaRegistry;
import io.kintsugi.federation.registry.TreePathMapper;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Joins files found on origins with the hashes and corruption flags recorded in the catalog.
public final class FileMetadataLoader {
  private static final Logger LOG = LoggerFactory.getLogger(FileMetadataLoader.class);

  private final RuntimeEnvironment env;
  private final CorruptReplicaRegistry rots;

  public FileMetadataLoader(RuntimeEnvironment env, CorruptReplicaRegistry rots) {
    this.env = env;
    this.rots = rots;
  }

  /// Returns the replicas of each group, preserving order. If the catalog is unavailable, replicas
  /// have no hash but stay readable, except those that this node knows to be corrupt.
  public Future<List<List<FileReplica>>> of(Tree tree, List<List<SourceListEntry>> groups) {
    var names = new ArrayList<FileName>();
    for (var group : groups) {
      group.forEach(item -> names.add(name(item)));
    }
    if (names.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    return env.bus()
        .request(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(names))
        .map(found -> {
          var known = new HashMap<FileName, FileRecord>();
          found.records().forEach(r -> known.put(new FileName(r.originId(), r.path()), r));
          return withRot(known, names, true);
        })
        .recover(cause -> {
          LOG.debug(
              "Failed to load file records: error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture(withRot(new HashMap<>(), names, false));
        })
        .map(known -> groups.stream().map(group -> seen(tree, group, known)).toList());
  }

  private Map<FileName, FileRecord> withRot(
      Map<FileName, FileRecord> known, List<FileName> names, boolean answered) {
    for (var name : names) {
      var rot = rots.record(name, answered);
      if (rot != null) {
        known.put(name, rot);
      }
    }
    return known;
  }

  private static FileName name(SourceListEntry item) {
    return new FileName(item.source().originId(), TreePathMapper.of(item.source(), item.key()));
  }

  private static List<FileReplica> seen(
      Tree tree, List<SourceListEntry> group, Map<FileName, FileRecord> known) {
    var seen = new ArrayList<FileReplica>();
    for (var item : group) {
      var stamp = item.stamp();
      if (stamp != null) {
        var name = name(item);
        seen.add(
            new FileReplica(
                item.source(),
                tree.sources().indexOf(item.source()),
                name.path(),
                stamp,
                known.get(name)));
      }
    }
    return seen;
  }
}
