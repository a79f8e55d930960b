/// Components shared by several features: origin ranking, write sessions and the offline cache
/// client.
@NullMarked
package io.kintsugi.common;

import org.jspecify.annotations.NullMarked;
