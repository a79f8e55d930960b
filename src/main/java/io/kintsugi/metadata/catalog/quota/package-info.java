/// What a quota limits besides objects: documents, garbage and the rate of metadata writes.
@NullMarked
package io.kintsugi.metadata.catalog.quota;

import org.jspecify.annotations.NullMarked;
