/**
 * The mishap drill's mode {@code active}: three active-active balancers must agree on every client
 * soon after their last fault. Start with {@link ActiveDrill}.
 */
@NullMarked
package io.ssyncd.testkit.mishap.active;

import org.jspecify.annotations.NullMarked;
