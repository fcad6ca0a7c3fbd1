/** The endurance test, which injects random faults under traffic. Start with {@link SoakTest}. */
@NullMarked
package io.ssyncd.system.soak;

import org.jspecify.annotations.NullMarked;
