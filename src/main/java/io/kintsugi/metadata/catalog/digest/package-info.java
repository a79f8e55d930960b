/// Keeps the digests of encrypted objects out of the database's files. They are encrypted where a
/// statement's parameters are bound, and decrypted where its rows are mapped, so the bus and the
/// journal see only plain values. See docs/design/encryption.md.
@NullMarked
package io.kintsugi.metadata.catalog.digest;

import org.jspecify.annotations.NullMarked;
