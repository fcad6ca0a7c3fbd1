package io.ssyncd.node.vip;

import java.util.List;

/** Creates a {@link VipWatch} for tests in other packages. */
public final class VipWatches {
  private VipWatches() {}

  public static VipWatch withoutVip() {
    return new VipWatch(List.of(), address -> false, null);
  }
}
