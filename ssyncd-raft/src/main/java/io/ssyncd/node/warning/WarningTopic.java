package io.ssyncd.node.warning;

/** The sections of docs/reference/warnings.md, in order. */
public enum WarningTopic {
  CLUSTER("The cluster"),
  POUND("Pound and its configuration"),
  HAPROXY("HAProxy"),
  WRITES("Ingesting and restoring records"),
  KERNEL("Kernel tables and nftables maps"),
  VIP("The VIP and keepalived"),
  PROBES("Probes"),
  FILES("File sets"),
  DIRECTORIES("Shared directories"),
  DATASETS("Datasets"),
  HOST("This host"),
  OLD_PAIR("Migration from a legacy pair");

  private final String heading;

  WarningTopic(String heading) {
    this.heading = heading;
  }

  String heading() {
    return heading;
  }
}
