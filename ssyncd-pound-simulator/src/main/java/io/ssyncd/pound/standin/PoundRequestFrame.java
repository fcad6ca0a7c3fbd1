package io.ssyncd.pound.standin;

import org.jspecify.annotations.Nullable;

/**
 * A request frame as Pound parses it. Pound does not validate the magic number, the frame type or
 * the farm name.
 *
 * @param action the raw action byte, 0 to 255
 * @param key the session key, or null if its length was 0. Pound reads the key as a C string, so a
 *     key without a terminating NUL also includes the bytes that follow it in memory
 * @param hasContent whether the content field was non-empty; Pound only logs the content
 * @param lastAccess the time of the last access, in Unix seconds
 */
@SuppressWarnings("ArrayRecordComponent")
record PoundRequestFrame(
    int action,
    int listener,
    int service,
    int backend,
    byte @Nullable [] key,
    boolean hasContent,
    long lastAccess) {
  static final int SYNC_REQUEST = 1;
  static final int SESS_WRITE = 5;
}
