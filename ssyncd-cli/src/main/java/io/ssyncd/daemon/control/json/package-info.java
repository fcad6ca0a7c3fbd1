/** Converts reports to the JSON that docs/reference/json.md specifies. */
@NullMarked
package io.ssyncd.daemon.control.json;

import org.jspecify.annotations.NullMarked;
