/**
 * Beside an old pair: what an operator asks of an old master, the old tool's socket, and what old
 * backups are served.
 *
 * <p>The legacy tool's socket may have to be in {@code /tmp}. The daemon creates it with mode 0600
 * in a private directory and then links it into place, which fails if any file or symbolic link
 * exists at that path. Only a dead socket of the same user is replaced.
 */
@NullMarked
package io.ssyncd.daemon.legacy;

import org.jspecify.annotations.NullMarked;
