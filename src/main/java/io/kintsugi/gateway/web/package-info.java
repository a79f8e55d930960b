/// HTTP support shared by the gateways: listeners, authentication, limits and tracing.
@NullMarked
package io.kintsugi.gateway.web;

import org.jspecify.annotations.NullMarked;
