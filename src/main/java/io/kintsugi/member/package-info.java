/// Reports the local node's deployment state and changes its log levels.
@NullMarked
package io.kintsugi.member;

import org.jspecify.annotations.NullMarked;
