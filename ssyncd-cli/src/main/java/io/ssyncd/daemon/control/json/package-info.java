/**
 * Converts a member's status and reports to the JSON that docs/reference/json.md specifies. Start
 * with {@link StatusJson}.
 */
@NullMarked
package io.ssyncd.daemon.control.json;

import org.jspecify.annotations.NullMarked;
