package io.ssyncd.node.vip;

import java.util.List;
import java.util.Map;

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
 * @param instances whether an active-active member holds each instance's VIP, by router ID and
 *     address
 */
public record VrrpReport(
    String receivedFrom,
    String missing,
    String uncheckedReason,
    String foreignRouter,
    List<String> sources,
    Map<String, Boolean> instances) {
  public VrrpReport(
      String receivedFrom,
      String missing,
      String uncheckedReason,
      String foreignRouter,
      List<String> sources) {
    this(receivedFrom, missing, uncheckedReason, foreignRouter, sources, Map.of());
  }
}
