/// REST operations for scans, heals, garbage collection, retention and tasks.
@NullMarked
package io.kintsugi.gateway.rest.resource.maintenance;

import org.jspecify.annotations.NullMarked;
