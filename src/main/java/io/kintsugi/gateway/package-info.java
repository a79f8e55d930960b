/// The protocols that clients speak. A gateway authorizes a request and translates it into bus
/// messages.
@NullMarked
package io.kintsugi.gateway;

import org.jspecify.annotations.NullMarked;
