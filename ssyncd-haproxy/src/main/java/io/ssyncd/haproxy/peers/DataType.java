package io.ssyncd.haproxy.peers;

import java.util.Locale;

/** A data type that a stick table can store, with its bit number in a table definition. */
public enum DataType {
  SERVER_ID(0),
  GPT0(1),
  GPC0(2),
  GPC0_RATE(3),
  CONN_CNT(4),
  CONN_RATE(5),
  CONN_CUR(6),
  SESS_CNT(7),
  SESS_RATE(8),
  HTTP_REQ_CNT(9),
  HTTP_REQ_RATE(10),
  HTTP_ERR_CNT(11),
  HTTP_ERR_RATE(12),
  BYTES_IN_CNT(13),
  BYTES_IN_RATE(14),
  BYTES_OUT_CNT(15),
  BYTES_OUT_RATE(16),
  GPC1(17),
  GPC1_RATE(18),
  SERVER_KEY(19),
  HTTP_FAIL_CNT(20),
  HTTP_FAIL_RATE(21),
  GPT(22),
  GPC(23),
  GPC_RATE(24),
  GLITCH_CNT(25),
  GLITCH_RATE(26);

  final int bit;
  private final boolean rate = name().endsWith("_RATE");

  DataType(int bit) {
    this.bit = bit;
  }

  public boolean isRate() {
    return rate;
  }

  boolean isArray() {
    return this == GPT || this == GPC || this == GPC_RATE;
  }

  /** Returns whether the value is a decision about a client, as opposed to a counter. */
  public boolean isTag() {
    return this == SERVER_ID || this == GPT0 || this == GPT;
  }

  /** Returns whether only rules count this value, so that its first increment is often a ban. */
  public boolean isGeneralPurposeCounter() {
    return this == GPC0 || this == GPC1 || this == GPC;
  }

  /** Returns whether the values of several balancers can be added. */
  public boolean isCounter() {
    return !isTag() && this != SERVER_KEY && this != CONN_CUR;
  }

  public boolean has64Bits() {
    return this == BYTES_IN_CNT || this == BYTES_OUT_CNT;
  }

  /**
   * Returns how many numbers make up one element. A rate has three: the start of its period, the
   * count in that period, and the count in the previous one. The server's name is no number.
   */
  public int width() {
    return this == SERVER_KEY ? 0 : rate ? 3 : 1;
  }

  String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
