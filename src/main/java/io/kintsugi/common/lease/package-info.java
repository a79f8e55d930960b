/// Runs a service on one node of a cluster at a time, under a lease in the catalog.
@NullMarked
package io.kintsugi.common.lease;

import org.jspecify.annotations.NullMarked;
