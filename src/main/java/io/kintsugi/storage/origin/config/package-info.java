/// Parses and validates origin definitions, protects their credentials and creates their drivers.
@NullMarked
package io.kintsugi.storage.origin.config;

import org.jspecify.annotations.NullMarked;
