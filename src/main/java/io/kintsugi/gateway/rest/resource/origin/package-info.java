/// REST operations for origins and their health.
@NullMarked
package io.kintsugi.gateway.rest.resource.origin;

import org.jspecify.annotations.NullMarked;
