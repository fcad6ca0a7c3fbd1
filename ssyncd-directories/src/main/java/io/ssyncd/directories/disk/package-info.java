/**
 * Reads and changes the untrusted tree of a shared directory. Every operation is relative to a
 * directory descriptor and follows no symbolic link. Start with {@link Tree}.
 *
 * <p>{@code Tree} resolves each path one component at a time with {@code O_NOFOLLOW}, and {@code
 * Descriptor} acts relative to the result. Paths are raw bytes, so no locale can change them.
 * Received paths, modes and link targets are checked again before installation. Attributes change
 * in place only on a file with one hard link. No descriptor stays open while the daemon is idle, so
 * the directory can be unmounted.
 *
 * <p>File systems without {@code RENAME_EXCHANGE}, such as ZFS before 2.2, get a hard link to the
 * old file and a plain rename instead.
 */
@NullMarked
package io.ssyncd.directories.disk;

import org.jspecify.annotations.NullMarked;
