/// The whole node as its users meet it: a process of its own, real clients, real kills.
@NullMarked
package io.kintsugi.e2e;

import org.jspecify.annotations.NullMarked;
