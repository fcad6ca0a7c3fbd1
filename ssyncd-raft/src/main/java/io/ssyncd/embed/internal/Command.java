package io.ssyncd.embed.internal;

import java.nio.ByteBuffer;

/** One request in a {@link MapBatch}. Its encoding begins with a type code of one byte. */
public sealed interface Command permits MapCommand, TransactionCommand, LeaseCommand {
  int encodedSize();

  void writeTo(ByteBuffer to);

  /** Returns whether this command needs a batch of format 2, which names its {@link History}. */
  default boolean needsHistory() {
    return !(this instanceof MapCommand);
  }
}
