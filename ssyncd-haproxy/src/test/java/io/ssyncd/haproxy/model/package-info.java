/**
 * A deterministic model of HAProxy 2.6 for the {@code Simulator}. {@code HaproxyContractTest} runs
 * the same tests against the model and against a real process.
 *
 * <p>The model has one backend, whose stick table stores the server and {@code gpt0}, and ssyncd is
 * its only remote peer. It has no counters, maps or health checks. Its socket buffers never fill,
 * so it never withholds a server's name.
 */
package io.ssyncd.haproxy.model;
