/**
 * Replicates ZFS datasets and btrfs subvolumes. A dataset is live (writable) on the leader, and
 * every other balancer has a replica. This package contains the operator API and the interfaces
 * between the packages {@code cluster}, {@code disk} and {@code stream}. Start with {@link
 * Datasets}, and see docs/internals/design/datasets.md.
 *
 * <p>Test coverage:
 *
 * <ul>
 *   <li>{@code ./run-tests datasets} covers failovers, killed daemons and full disks, with three
 *       daemons on btrfs and on {@code zfs-fuse}.
 *   <li>{@code scripts/openzfs-drill} runs the ZFS driver on OpenZFS 2.1.11 in a virtual machine.
 *       It covers resumed transfers, bookmarks, encryption, crashes, other tools' snapshots, both
 *       systemd drop-ins, and NFS clients.
 *   <li>{@code scripts/bench data} measures the time to transfer one gigabyte.
 * </ul>
 */
@NullMarked
package io.ssyncd.data;

import org.jspecify.annotations.NullMarked;
