/// Exports OpenTelemetry traces of HTTP requests, bus calls and SQL queries.
@NullMarked
package io.kintsugi.web.tracing;

import org.jspecify.annotations.NullMarked;
