/// Loads the OpenAPI document and validates requests against it.
@NullMarked
package io.kintsugi.gateway.rest.openapi;

import org.jspecify.annotations.NullMarked;
