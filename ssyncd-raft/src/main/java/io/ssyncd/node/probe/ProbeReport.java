package io.ssyncd.node.probe;

import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.node.probe.ProbeResult.Certificate;
import org.jspecify.annotations.Nullable;

/**
 * What a balancer publishes about one of its probes in its status message.
 *
 * @param checksum see {@link ProbeCodec#checksum}
 * @param serving whether clients of this probe's VIP use the member
 * @param listensOnVip whether the member has a listening socket that covers the VIP
 * @param vipPassedBefore whether the member knows that the probe has ever passed on the VIP
 * @param certificate the certificate that another member saw in the last round
 */
record ProbeReport(
    String probe,
    int checksum,
    State state,
    String detail,
    boolean serving,
    boolean listensOnVip,
    boolean vipPassedBefore,
    @Nullable Certificate certificate) {}
