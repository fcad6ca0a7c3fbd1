/** System tests with a real keepalived and a VIP. Start with {@link KeepalivedTest}. */
@NullMarked
package io.ssyncd.system.keepalived;

import org.jspecify.annotations.NullMarked;
