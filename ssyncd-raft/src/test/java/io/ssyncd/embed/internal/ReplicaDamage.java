package io.ssyncd.embed.internal;

import io.ssyncd.session.Bytes;
import java.util.List;

/** Changes one member's replica outside the log, as a bug would. */
public final class ReplicaDamage {
  private ReplicaDamage() {}

  public static void put(MapService service, String key, String value) {
    synchronized (service) {
      service
          .state()
          .put(
              new StoredEntry(
                  Bytes.utf8("flags"), Bytes.utf8(key), Bytes.utf8(value), StoredEntry.NEVER));
    }
  }

  public static void forgetLease(MapService service, String name) {
    synchronized (service) {
      LeaseTable leases = service.state().leases();
      LeaseTable.Grant grant = leases.get(Bytes.utf8(name));
      leases.apply(
          new LeaseCommand.Release(grant.name(), grant.request()),
          new MapBatch(grant.holder(), 0, 0, false, new MapLimits(1, 1), History.NONE, List.of()));
    }
  }
}
