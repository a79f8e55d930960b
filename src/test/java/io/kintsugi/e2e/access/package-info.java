/// Users, logins, policies and isolation.
@NullMarked
package io.kintsugi.e2e.access;

import org.jspecify.annotations.NullMarked;
