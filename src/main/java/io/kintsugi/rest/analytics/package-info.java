/// The REST operations of analytics: ingest, aggregation and worker status.
@NullMarked
package io.kintsugi.rest.analytics;

import org.jspecify.annotations.NullMarked;
