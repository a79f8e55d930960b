/// Request, response and route types, and helpers shared by the REST resources.
@NullMarked
package io.kintsugi.gateway.rest.support;

import org.jspecify.annotations.NullMarked;
