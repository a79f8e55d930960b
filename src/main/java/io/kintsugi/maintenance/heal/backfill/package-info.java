/// Queues heal tasks in response to pool changes: outages, drains, rebalancing and added origins.
@NullMarked
package io.kintsugi.maintenance.heal.backfill;

import org.jspecify.annotations.NullMarked;
