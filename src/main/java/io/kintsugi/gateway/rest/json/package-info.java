/// Reads and validates JSON requests, and builds the envelope and error body of responses.
@NullMarked
package io.kintsugi.gateway.rest.json;

import org.jspecify.annotations.NullMarked;
