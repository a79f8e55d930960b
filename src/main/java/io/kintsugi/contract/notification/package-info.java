/// The bus API and the model of bucket notifications.
@NullMarked
package io.kintsugi.contract.notification;

import org.jspecify.annotations.NullMarked;
