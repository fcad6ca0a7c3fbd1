/**
 * Replaces small files atomically. Start with {@link io.ssyncd.log.file.AtomicFile}. Not part of
 * the public API.
 */
@NullMarked
package io.ssyncd.log.file;

import org.jspecify.annotations.NullMarked;
