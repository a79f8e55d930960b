/// The keys, metadata and ciphertext layout of server-side encryption.
@NullMarked
package io.kintsugi.common.encryption;

import org.jspecify.annotations.NullMarked;
