@NullMarked
package io.kintsugi.rest.json;

import org.jspecify.annotations.NullMarked;
