/// Evaluates alert rules, keeps alerts in their own schema and sends notifications.
@NullMarked
package io.kintsugi.alert;

import org.jspecify.annotations.NullMarked;
