package io.ssyncd.node.vip;

import java.net.InetAddress;
import java.util.List;

/** Creates a {@link VipWatch} for tests in other packages. */
public final class VipWatches {
  private VipWatches() {}

  public static VipWatch withVipElsewhere() {
    return new VipWatch(List.of(InetAddress.getLoopbackAddress()), address -> false, null);
  }

  public static VipWatch withoutVip() {
    return new VipWatch(List.of(), address -> false, null);
  }
}
