/// HTTP support shared by the gateways: listeners, authentication, limits and tracing.
@NullMarked
package io.kintsugi.web;

import org.jspecify.annotations.NullMarked;
