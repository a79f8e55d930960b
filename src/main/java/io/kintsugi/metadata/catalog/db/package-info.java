/// Database access shared by the repositories: transactions, retries, locks and type conversion.
@NullMarked
package io.kintsugi.metadata.catalog.db;

import org.jspecify.annotations.NullMarked;
