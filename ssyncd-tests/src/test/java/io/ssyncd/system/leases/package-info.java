/** Checks the library's leases and transactions on separate JVMs, under random faults. */
@NullMarked
package io.ssyncd.system.leases;

import org.jspecify.annotations.NullMarked;
