/// Reports the local node's deployment state and changes its log levels.
@NullMarked
package io.kintsugi.node.member;

import org.jspecify.annotations.NullMarked;
