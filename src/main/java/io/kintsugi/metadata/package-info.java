/// What the store knows about its objects, users and settings, and the copies that restore it.
@NullMarked
package io.kintsugi.metadata;

import org.jspecify.annotations.NullMarked;
