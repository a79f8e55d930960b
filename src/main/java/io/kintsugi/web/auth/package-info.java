/// Authentication, rate limits and auditing, shared by all gateways.
@NullMarked
package io.kintsugi.web.auth;

import org.jspecify.annotations.NullMarked;
