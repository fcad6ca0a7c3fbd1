/**
 * Encodes and decodes Raft messages and ssyncd's own requests between members. The formats must not
 * change, because members that run older releases must still be able to read them. Start with
 * {@link WireFormat}.
 */
@NullMarked
package io.ssyncd.log.atomix.codec;

import org.jspecify.annotations.NullMarked;
