/**
 * A deterministic simulation of whole clusters. Real {@link io.ssyncd.node.SyncNode}s run on the
 * virtual clock of a {@link io.ssyncd.node.runtime.Simulator}, and everything around them is a
 * model.
 *
 * <ul>
 *   <li>{@link Site} holds the {@link Host}s, the network, the {@link LogModel} and the {@link
 *       KeepalivedModel}. A {@link ProxyKind} supplies the proxies.
 *   <li>{@link History} draws a site, its clients and its faults from a seed, and runs them.
 *   <li>{@link Oracle} judges the history by what clients, keepalived and operators see. It allows
 *       only the documented limits in {@link Exemption}.
 * </ul>
 *
 * <p>The models omit Atomix, damaged disks, membership changes, older releases, probes,
 * keepalived's notify FIFO, and the expiry of sessions. Tests with real processes cover those.
 */
package io.ssyncd.node.simulation;
