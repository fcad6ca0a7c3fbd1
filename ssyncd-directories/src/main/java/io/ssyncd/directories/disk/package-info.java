/**
 * Reads and changes the untrusted tree of a shared directory. Every operation is relative to a
 * directory descriptor and follows no symbolic link. Start with {@link Tree}.
 */
@NullMarked
package io.ssyncd.directories.disk;

import org.jspecify.annotations.NullMarked;
