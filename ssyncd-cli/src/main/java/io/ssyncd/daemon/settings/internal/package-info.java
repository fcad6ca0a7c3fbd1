/**
 * Reads and validates the daemon's configuration file, and reports errors with file name and line.
 * Start with {@link SettingsFile}.
 */
@NullMarked
package io.ssyncd.daemon.settings.internal;

import org.jspecify.annotations.NullMarked;
