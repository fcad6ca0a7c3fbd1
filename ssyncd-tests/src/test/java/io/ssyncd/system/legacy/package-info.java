/**
 * System tests of pair mode, the legacy tool and the migration from the C++ ssyncd. Start with
 * {@link MigrationTest}.
 */
@NullMarked
package io.ssyncd.system.legacy;

import org.jspecify.annotations.NullMarked;
