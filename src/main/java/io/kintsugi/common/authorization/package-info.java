/// The authorization decision for buckets and objects, which combines the grants of a credential
/// with bucket policies and ACLs. Both gateways use it.
@NullMarked
package io.kintsugi.common.authorization;

import org.jspecify.annotations.NullMarked;
