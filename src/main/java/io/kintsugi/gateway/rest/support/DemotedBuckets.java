package io.kintsugi.gateway.rest.support;

import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.GetSite;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.ReplicationContract.SiteRow;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// The buckets that are read-only because this site is demoted. The catalog refuses their changes;
/// this only tells clients not to offer them.
public record DemotedBuckets(@Nullable SiteRow demotedSite) {
  public static Future<DemotedBuckets> load(MessageBus bus) {
    return bus.request(ReplicationContract.GET_SITE_ROW, new GetSite())
        .map(stored -> {
          var row = stored.row();
          return new DemotedBuckets(row != null && row.role() == SiteRole.DEMOTED ? row : null);
        });
  }

  public boolean contains(String bucket) {
    return demotedSite != null
        && SiteFeedContract.isInScope(demotedSite.buckets(), bucket)
        && !demotedSite.excluded().contains(bucket);
  }

  public boolean containsEveryNewName() {
    return demotedSite != null && demotedSite.buckets().isEmpty();
  }
}
