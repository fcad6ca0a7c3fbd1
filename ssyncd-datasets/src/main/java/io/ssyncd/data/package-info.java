/**
 * Datasets of ZFS and btrfs: live on the leader, a copy on every other balancer. This package has
 * what operators see, and the ports between the log's side ({@code cluster}), the disk's ({@code
 * disk}) and the network's ({@code stream}). See docs/internals/design/datasets.md.
 *
 * <p>Test coverage:
 *
 * <ul>
 *   <li>{@code ./run-tests all} covers failovers, killed daemons and full disks, with three daemons
 *       on btrfs and on {@code zfs-fuse}.
 *   <li>{@code scripts/openzfs-drill} runs the ZFS driver on OpenZFS 2.1.11 in a virtual machine.
 *       It covers resumed transfers, bookmarks, encryption, crashes, other tools' snapshots, both
 *       systemd drop-ins, and NFS clients.
 *   <li>{@code scripts/bench data} measures the time to transfer one gigabyte.
 * </ul>
 */
@NullMarked
package io.ssyncd.data;

import org.jspecify.annotations.NullMarked;
