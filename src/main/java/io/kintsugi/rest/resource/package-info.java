/// The REST endpoints, one class per resource.
@NullMarked
package io.kintsugi.rest.resource;

import org.jspecify.annotations.NullMarked;
