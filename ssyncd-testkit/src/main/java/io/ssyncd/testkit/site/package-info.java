/**
 * Compares whole sites: three hosts with keepalived and HAProxy, once with plain peers and once
 * with ssyncd. The verdict rests only on client traffic and on the addresses in each host's kernel.
 * Start with {@link SiteDrill}.
 *
 * <p>Each host has its own network and mount namespaces, so the examples keep their paths and
 * addresses. The hosts share the PID namespace, because keepalived receives process events only in
 * the initial one. They also share the uptime. Data directories are on tmpfs, so a crash loses no
 * written data.
 */
@NullMarked
package io.ssyncd.testkit.site;

import org.jspecify.annotations.NullMarked;
