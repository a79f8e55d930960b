/// Bus API for object data, the offline cache and CORS rules.
@NullMarked
package io.kintsugi.contract.object;

import org.jspecify.annotations.NullMarked;
