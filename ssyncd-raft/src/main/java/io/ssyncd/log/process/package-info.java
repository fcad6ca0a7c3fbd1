/**
 * Starts and kills every program that ssyncd runs. Start reading at {@link
 * io.ssyncd.log.process.ProcessLauncher}. Not part of the public API.
 */
@NullMarked
package io.ssyncd.log.process;

import org.jspecify.annotations.NullMarked;
