/// Exports OpenTelemetry traces of HTTP requests, bus calls and SQL queries.
@NullMarked
package io.kintsugi.gateway.web.tracing;

import org.jspecify.annotations.NullMarked;
