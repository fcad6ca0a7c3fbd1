package io.ssyncd.log.atomix.net;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A request that is waiting for its response.
 *
 * @param sentAtNanos the {@link System#nanoTime} at which the request was submitted
 * @param deadlineNanos the {@link System#nanoTime} at which the request times out
 * @param written whether the frame has been written to the connection. The caller and a newly
 *     opened connection may both try to write it, and this flag prevents a double send.
 * @param response the future for the response. The thread that removes the request from {@link
 *     PendingRequests} completes it.
 */
record PendingRequest(
    TransportFrame frame,
    long sentAtNanos,
    long deadlineNanos,
    AtomicBoolean written,
    CompletableFuture<byte[]> response) {}
