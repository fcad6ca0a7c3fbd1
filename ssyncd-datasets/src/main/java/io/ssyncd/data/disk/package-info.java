/**
 * Manages datasets on the local disk through the commands {@code zfs} and {@code btrfs}. This
 * package does not depend on the cluster. Start with {@link DatasetDriverFactory}.
 *
 * <p>OpenZFS's {@code written@} property lags by seconds, and btrfs transaction numbers also
 * advance without writes. The daemon therefore cannot tell from these values whether a dataset has
 * changed. To find out, the daemon takes a snapshot, and destroys it again if it equals the
 * previous snapshot.
 */
@NullMarked
package io.ssyncd.data.disk;

import org.jspecify.annotations.NullMarked;
