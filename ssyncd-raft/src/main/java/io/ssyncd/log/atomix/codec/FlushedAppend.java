package io.ssyncd.log.atomix.codec;

import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;

/**
 * The messages of an append that needs no announcement of its commit. {@link WireFormat} encodes
 * each as the ordinary message and one more byte.
 */
public final class FlushedAppend {
  private FlushedAppend() {}

  /**
   * Returns the ordinary request in place of a {@link Request}, and any other message unchanged.
   */
  @SuppressWarnings("unchecked") // No handler requires the subclass.
  public static <M> M withoutMark(M message) {
    return message instanceof Request request ? (M) request.ordinary : message;
  }

  /** The leader has flushed these entries, and the receiver's flush completes their quorum. */
  public static final class Request extends AppendRequest {
    final AppendRequest ordinary;

    public Request(AppendRequest ordinary) {
      super(
          ordinary.term(),
          ordinary.leader().id(),
          ordinary.prevLogIndex(),
          ordinary.prevLogTerm(),
          ordinary.entries(),
          ordinary.commitIndex());
      this.ordinary = ordinary;
    }
  }

  /** The follower has understood a {@link Request}, and commits its entries itself. */
  public static final class Response extends AppendResponse {
    final AppendResponse ordinary;

    public Response(AppendResponse ordinary) {
      super(
          ordinary.status(),
          ordinary.error(),
          ordinary.term(),
          ordinary.succeeded(),
          ordinary.lastLogIndex());
      this.ordinary = ordinary;
    }
  }
}
