package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;

/**
 * One look at a map. The kernel begins anew for each piece of a listing, so what that costs grows
 * with the square of the elements: 0.2 s of a processor for 100,000, and 4 s for 260,000. To ask
 * for one costs 6 us in any map, so between the listings of a long one those are asked for whose
 * time runs out.
 */
final class MapLook {
  /** The kernel is asked for so many missing elements at once. */
  private static final int ASKED = 4_096;

  private final FollowedMap map;
  private final long behindMs;
  private final BooleanSupplier stopped;
  private boolean changed;

  /**
   * Of a map.
   *
   * @param behindMs what the clock lost by being set back
   * @param stopped whether nobody wants to know any more; the look ends with a {@link
   *     CancellationException} then
   */
  MapLook(FollowedMap map, long behindMs, BooleanSupplier stopped) {
    this.map = map;
    this.behindMs = behindMs;
    this.stopped = stopped;
  }

  /**
   * Lists the elements, and asks for those that are missing: a listing leaves out some that are
   * there while others expire.
   *
   * @return false if the map has been made anew, and so lost its elements by accident
   */
  boolean run(NftMaps from) throws IOException {
    MapShape shape = map.shape();
    map.beginLook();
    from.list(shape, this::take);
    boolean same = ask(from, Long.MAX_VALUE);
    if (same) {
      map.endLook();
    }
    return same;
  }

  /**
   * Asks for the known elements that are in the last three quarters of their life, as far as is
   * known: the others need not be told anew.
   *
   * @return as {@link #run}
   */
  boolean review(NftMaps from) throws IOException {
    map.beginReview();
    return ask(from, map.now() + map.lifeMs() * 3 / 4);
  }

  private boolean ask(NftMaps from, long untilMs) throws IOException {
    MapShape shape = map.shape();
    List<Bytes> missing = map.unseen(ASKED, untilMs);
    while (!missing.isEmpty()) {
      from.get(shape, missing).forEach(this::take);
      Optional<MapShape> now = from.find(shape.name());
      if (now.isEmpty() || !now.get().identity().equals(shape.identity())) {
        return false;
      }
      changed |= map.gone(missing);
      missing = map.unseen(ASKED, untilMs);
    }
    return true;
  }

  private void take(Element element) {
    if (stopped.getAsBoolean()) {
      throw new CancellationException(
          "the scan of the nftables map was cancelled because this member stopped replicating its"
              + " changes");
    }
    changed |= map.take(element, behindMs);
  }

  /** Whether anything was told. */
  boolean changed() {
    return changed;
  }
}
