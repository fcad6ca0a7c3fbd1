/**
 * Datasets of ZFS and btrfs: live on the leader, a copy on every other balancer. This package has
 * what operators see, and the ports between the log's side ({@code cluster}), the disk's ({@code
 * disk}) and the network's ({@code stream}). See docs/internals/design/datasets.md.
 */
@NullMarked
package io.ssyncd.data;

import org.jspecify.annotations.NullMarked;
