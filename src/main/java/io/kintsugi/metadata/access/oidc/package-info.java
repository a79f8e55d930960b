/// The client of an OpenID Connect provider: discovery, the login flow and identity tokens.
@NullMarked
package io.kintsugi.metadata.access.oidc;

import org.jspecify.annotations.NullMarked;
