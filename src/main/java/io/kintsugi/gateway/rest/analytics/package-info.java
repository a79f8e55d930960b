/// The REST operations of analytics: ingest, aggregation and worker status.
@NullMarked
package io.kintsugi.gateway.rest.analytics;

import org.jspecify.annotations.NullMarked;
