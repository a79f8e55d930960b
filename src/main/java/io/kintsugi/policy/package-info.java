/// Validates, stores and publishes the scan and heal policies.
@NullMarked
package io.kintsugi.policy;

import org.jspecify.annotations.NullMarked;
