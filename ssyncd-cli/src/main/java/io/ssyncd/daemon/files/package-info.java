/**
 * Exposes file sets to operators through control commands, metrics and a section of the status.
 * Start with {@link FileSetControlAndMonitoring}.
 */
@NullMarked
package io.ssyncd.daemon.files;

import org.jspecify.annotations.NullMarked;
