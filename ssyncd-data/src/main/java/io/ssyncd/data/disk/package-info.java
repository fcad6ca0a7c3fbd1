/** Sets on this host's disk, by the commands {@code zfs} and {@code btrfs}. Knows no cluster. */
@NullMarked
package io.ssyncd.data.disk;

import org.jspecify.annotations.NullMarked;
