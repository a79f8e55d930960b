/// Encryption and the cluster key.
@NullMarked
package io.kintsugi.e2e.encryption;

import org.jspecify.annotations.NullMarked;
