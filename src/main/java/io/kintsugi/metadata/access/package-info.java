/// Stores users, bearer tokens, S3 keys and the audit log in the `access` schema.
@NullMarked
package io.kintsugi.metadata.access;

import org.jspecify.annotations.NullMarked;
