/**
 * Encodes and decodes Raft messages and ssyncd's own requests between members. The formats must not
 * change, because members of release 1.3.0 must be able to read them. Start with {@link
 * WireFormat}.
 */
@NullMarked
package io.ssyncd.log.atomix.codec;

import org.jspecify.annotations.NullMarked;
