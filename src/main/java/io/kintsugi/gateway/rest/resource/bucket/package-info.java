/// REST operations for buckets, their capacity and imports.
@NullMarked
package io.kintsugi.gateway.rest.resource.bucket;

import org.jspecify.annotations.NullMarked;
