package io.ssyncd.node.vip;

import java.util.List;

/**
 * What a member tells the others about the VRRP advertisements that it receives. It is never an
 * input of readiness or leadership, because no handover repairs a network. A text that does not
 * apply is empty.
 *
 * @param receivedFrom the VIP holder, once its advertisements have arrived since it took the VIP
 * @param missing describes the advertisements that are overdue
 * @param uncheckedReason why the member cannot tell whether they arrive
 * @param foreignRouter describes a router outside the cluster that uses the same router ID
 * @param sources the addresses from which the member's own keepalived advertises
 */
public record VrrpReport(
    String receivedFrom,
    String missing,
    String uncheckedReason,
    String foreignRouter,
    List<String> sources) {}
