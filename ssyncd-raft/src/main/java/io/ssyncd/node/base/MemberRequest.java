package io.ssyncd.node.base;

import io.ssyncd.log.entry.EntryCodec;
import java.util.List;

/**
 * The requests that members send each other outside the Raft log, with {@link
 * io.ssyncd.log.ReplicatedLog#ask}. A request's first byte is its tag. Members of different
 * releases exchange these tags, so never change or reuse one. {@code NodeComponents.handlerOf}
 * gives each request its handler.
 */
public enum MemberRequest {
  /**
   * One step of {@code ssyncdctl diff}; the tag is its format version. Its handler also rejects
   * unknown requests.
   */
  COMPARE_REPLICAS(1),
  /** Asks for the cluster time. It consists of the tag alone. */
  READ_TIME(118),
  /** Lists the entries of a proxy for which the cluster has no records. */
  LIST_LOCAL_ENTRIES(119),
  /** Asks whether a connection to a static floating IP has arrived. */
  FIND_CONNECTION(120),
  /** Starts, polls or cancels a verified handover or a drill. */
  RUN_HANDOVER(121),
  /** Observes the successor in a verified handover, and tells it the result. */
  TRY_SUCCESSOR(122),
  RUN_PROBE(123),
  /** Carries an active-active member's proposals to the leader. */
  PROPOSE_RECORDS(124),
  /** Asks the leader to commit its polled changes. It consists of the tag alone. */
  PREPARE_HANDOVER(125),
  /** Goes to the endpoint of the record kind whose code follows the tag. */
  CALL_ENDPOINT(126),
  /** Carries a follower's local records to the leader. */
  FORWARD_RECORDS(127),
  /** Goes to a cluster service. The tag is the service's code, from 128 to 255. */
  CALL_SERVICE(EntryCodec.FIRST_SERVICE);

  private static final List<MemberRequest> ALL = List.of(values());

  private final int tag;

  MemberRequest(int tag) {
    this.tag = tag;
  }

  public byte tag() {
    return (byte) tag;
  }

  /** Returns the type of a request, or {@link #COMPARE_REPLICAS} if the request is unknown. */
  public static MemberRequest of(byte[] request) {
    int tag = request.length == 0 ? 0 : Math.min(request[0] & 0xFF, CALL_SERVICE.tag);
    for (MemberRequest type : ALL) {
      if (type.tag == tag && type.allowsLength(request.length)) {
        return type;
      }
    }
    return COMPARE_REPLICAS;
  }

  private boolean allowsLength(int bytes) {
    return this == PREPARE_HANDOVER ? bytes == 1 : this != CALL_ENDPOINT || bytes > 1;
  }
}
