/// Authentication, rate limits and auditing, shared by all gateways.
@NullMarked
package io.kintsugi.gateway.web.auth;

import org.jspecify.annotations.NullMarked;
