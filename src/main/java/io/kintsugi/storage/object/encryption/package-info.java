/// Encrypts and decrypts object data on its way to and from the shards.
@NullMarked
package io.kintsugi.storage.object.encryption;

import org.jspecify.annotations.NullMarked;
