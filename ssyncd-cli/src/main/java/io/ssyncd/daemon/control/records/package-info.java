/**
 * Handles the control commands that list, search, watch, write, delete, save and restore records.
 * Start with {@link RecordQueryHandlers}.
 */
@NullMarked
package io.ssyncd.daemon.control.records;

import org.jspecify.annotations.NullMarked;
