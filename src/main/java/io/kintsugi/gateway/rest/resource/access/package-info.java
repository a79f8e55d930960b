/// REST operations for logins, sessions, users and credentials.
@NullMarked
package io.kintsugi.gateway.rest.resource.access;

import org.jspecify.annotations.NullMarked;
