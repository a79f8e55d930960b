/// Queues heal tasks in response to pool changes: outages, drains, rebalancing and added origins.
@NullMarked
package io.kintsugi.heal.backfill;

import org.jspecify.annotations.NullMarked;
