package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import io.ssyncd.data.DataException.Reason;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Offer;
import io.ssyncd.data.disk.ZfsPart.Mark;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Updates a ZFS replica to one generation. Existing datasets are matched by GUID and updated in
 * place, new ones are received next to the replica, and the top dataset is received last. Datasets
 * are renamed only afterwards, so the previous generation stays complete until the new one is.
 */
final class ZfsPull {
  private static final Logger log = LoggerFactory.getLogger(ZfsPull.class);
  private static final Pattern PATH = Pattern.compile("(/[A-Za-z0-9_.: -]+)*");

  /**
   * The maximum number of attempts if another tool keeps taking a snapshot just as a stream ends.
   */
  private static final int MAX_ATTEMPTS = 4;

  /**
   * Once this many former replicas are preserved, a failing incremental transfer is no longer
   * replaced by a full copy.
   */
  private static final int MAX_REPLACED_COPIES = 2;

  private final ZfsPool pool;
  private final Program zfs;
  private final ZfsLayout layout;
  private final ZfsDeletion deletion;
  private final GenerationName name;
  private final Offer from;
  private final List<Offer.Part> offered;
  private final long epoch;

  /**
   * The datasets that need a full transfer. A dataset that once had large blocks rejects
   * incremental streams from one that never had any, such as on failback after the large files were
   * deleted.
   */
  private final Set<String> unfit = ConcurrentHashMap.newKeySet();

  /**
   * The planned transfer of one offered dataset.
   *
   * @param into the name of the receiving dataset
   * @param target the existing receiving dataset; null if it is new
   * @param base the GUID of the incremental base snapshot; empty for a full transfer
   */
  private record Transfer(Offer.Part part, String into, @Nullable ZfsPart target, String base) {}

  ZfsPull(ZfsPool pool, GenerationName name, Offer from, long epoch) {
    this.pool = pool;
    this.zfs = pool.zfs;
    this.layout = new ZfsLayout(pool);
    this.deletion = new ZfsDeletion(pool);
    this.name = name;
    this.from = from;
    this.offered = from.parts();
    this.epoch = epoch;
  }

  void run() throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        runOnce();
        return;
      } catch (ZfsReceive.SnapshotRace e) {
        if (attempt == MAX_ATTEMPTS) {
          throw e;
        }
        log.info("Retrying the ZFS transfer, because {}.", e.getMessage());
      }
    }
  }

  private void runOnce() throws IOException {
    pool.listAnew();
    checkOffer();
    try {
      resume();
      transfer();
    } catch (DataException e) {
      if (DataException.reasonOf(e) == Reason.FULL) {
        dropPartial(pool, epoch);
      }
      List<ZfsPart> copy = pool.tree(pool.copy);
      Optional<Mark> common =
          copy.isEmpty() ? Optional.empty() : common(copy.get(0), offered.get(0));
      if (DataException.reasonOf(e) != Reason.BASE_DIFFERS || common.isEmpty()) {
        throw e;
      }
      log.warn(
          "The ZFS replica was modified locally. ssyncd keeps it as a preserved copy and no longer"
              + " uses it as the replica: {}",
          e.getMessage());
      dropPartial(pool, epoch);
      layout.rewind(common.get().generation().orElseThrow(), epoch);
      transfer();
    }
  }

  /**
   * Destroys the new datasets and partial streams of generations whose transfer never completed.
   */
  static void dropPartial(ZfsPool pool, long epoch) throws IOException {
    new ZfsLayout(pool)
        .finish(
            epoch); // Pending renames must finish first, because until then the incoming dataset
                    // can contain parts
    // of the replica.
    ZfsDeletion deletion = new ZfsDeletion(pool);
    for (ZfsPart part : interrupted(pool)) {
      deletion.abortReceive(part);
    }
    deletion.discardIncoming(epoch);
  }

  private void checkOffer() throws IOException {
    if (!offered.stream()
        .allMatch(part -> PATH.matcher(part.path()).matches() && part.id().matches("\\d+"))) {
      throw DataException.refused(
          "the dataset uses ZFS on this member, but not on the sending member");
    }
    if (offered.stream().anyMatch(part -> part.properties().containsKey(ZfsOffer.ENCRYPTED))
        && pool.get("encryption", pool.copies).equals("off")) {
      throw DataException.refused("the dataset is encrypted, but " + pool.copies + " is not");
    }
  }

  private void resume() throws IOException {
    for (ZfsPart part : interrupted(pool)) {
      try {
        Offer.Request rest = new Offer.Request("", "", part.value("receive_resume_token"));
        new ZfsReceive(pool, from, rest).update(part);
      } catch (
          DataException
              e) { // Restart only if zfs send or zfs receive failed. After a broken connection, the
                   // transfer is
        // resumed again.
        log.warn(
            "Cannot resume the transfer of {}. Restarting it from the beginning: {}",
            part.name(),
            e.getMessage());
        deletion.abortReceive(part);
      }
    }
  }

  private void transfer() throws IOException {
    int known = unfit.size();
    try {
      transferAsPlanned();
    } catch (DataException e) {
      if (unfit.size() == known) {
        throw e;
      }
      log.warn(
          "The incremental ZFS transfer failed. Pulling a full copy instead: {}", e.getMessage());
      transfer();
    }
  }

  private void transferAsPlanned() throws IOException {
    List<ZfsPart> copy = rewoundCopy();
    List<ZfsPart> incoming = pool.tree(pool.incoming);
    Map<String, ZfsPart> byGuid = new HashMap<>();
    Stream.concat(copy.stream(), incoming.stream())
        .filter(part -> !unfit.contains(part.name()))
        .forEach(part -> part.ours().forEach(each -> byGuid.put(each.guid(), part)));
    List<Transfer> transfers = new ArrayList<>();
    for (Offer.Part part : offered) {
      transfers.add(plan(part, byGuid));
    }
    if (!copy.isEmpty() && transfers.get(0).target() == null && offered.get(0).bases().isEmpty()) {
      limitReplacedCopies();
    }
    boolean inPlace =
        incoming.isEmpty()
            && copy.size() == offered.size()
            && transfers.stream()
                .allMatch(each -> each.into().equals(pool.copy + each.part().path()));
    if (!inPlace && incoming.isEmpty()) {
      zfs.run("create", pool.incoming);
    }
    receiveAtOnce(transfers.subList(1, transfers.size()));
    receive(transfers.get(0));
    Map<String, Offer.Part> received =
        transfers.stream().collect(Collectors.toMap(Transfer::into, Transfer::part));
    Map<String, String> places = new TreeMap<>();
    for (ZfsPart part : inPlace ? copy : copyAndIncoming(pool)) {
      Offer.Part original = received.get(part.name());
      if (original != null) {
        setProperties(part, original.properties());
        places.put(part.name(), original.path());
      }
    }
    if (!inPlace) {
      handOverProperties(copy.isEmpty() ? layout.predecessor() : copy, places);
      layout.arrange(name, places, epoch);
    }
  }

  /**
   * Throws if too many former replicas are preserved, because a recurring failure would otherwise
   * fill the pool with full copies.
   */
  private void limitReplacedCopies() throws IOException {
    List<String> replaced = layout.replacedCopies();
    if (replaced.size() >= MAX_REPLACED_COPIES) {
      throw DataException.refused(
          "ssyncd does not pull another full copy while the preserved copies "
              + String.join(" and ", replaced)
              + " exist, because repeated full copies could fill the pool. Remove them with"
              + " ssyncdctl data drop");
    }
  }

  /**
   * Copies the host-specific properties of each replaced dataset to its newly received replacement.
   *
   * @param places maps each dataset's current name to its path in the replica
   */
  private void handOverProperties(List<ZfsPart> old, Map<String, String> places)
      throws IOException {
    for (ZfsPart part : old) {
      for (Map.Entry<String, String> place : places.entrySet()) {
        if (!places.containsKey(part.name())
            && place.getKey().startsWith(pool.incoming + "/")
            && place.getValue().equals(part.path())) {
          new ZfsHostProperties(zfs).handOver(part.name(), place.getKey());
        }
      }
    }
  }

  /**
   * Returns the replica's datasets, after rewinding them to the newest generation that the sender
   * also has. This avoids a full copy if the sender has lost the replica's newest generation.
   */
  private List<ZfsPart> rewoundCopy() throws IOException {
    List<ZfsPart> copy = pool.tree(pool.copy);
    Optional<Mark> common = copy.isEmpty() ? Optional.empty() : common(copy.get(0), offered.get(0));
    if (common.isEmpty()
        || copy.get(0).after(common.get()).stream().allMatch(each -> each.generation().isEmpty())) {
      return copy;
    }
    layout.rewind(common.get().generation().orElseThrow(), epoch);
    return pool.tree(pool.copy);
  }

  private Transfer plan(Offer.Part part, Map<String, ZfsPart> byGuid) throws IOException {
    List<ZfsPart> related =
        Stream.concat(Stream.of(part.id()), part.bases().stream())
            .map(byGuid::get)
            .filter(Objects::nonNull)
            .distinct()
            .toList();
    for (ZfsPart own : related) {
      Mark base = common(own, part).orElseThrow();
      if (own.after(base).stream().allMatch(each -> each.generation().isEmpty())) {
        return new Transfer(part, own.name(), own, base.guid());
      }
      if (deletion.rollBack(own.name(), base)) {
        return new Transfer(part, own.name(), pool.tree(own.name()).get(0), base.guid());
      }
    }
    return new Transfer(part, pool.incoming + "/" + part.id(), null, "");
  }

  private static Optional<Mark> common(ZfsPart own, Offer.Part other) {
    return own.ours().stream()
        .filter(each -> other.follows(each.guid()))
        .reduce((older, newer) -> newer);
  }

  /**
   * Runs transfers in parallel. No further transfer starts after a failure, and none is running
   * when this method returns.
   */
  private void receiveAtOnce(List<Transfer> transfers) throws IOException {
    List<IOException> failures = new CopyOnWriteArrayList<>();
    ExecutorService threads =
        Executors.newFixedThreadPool(
            from.streams(), task -> Threads.newThread("data-receive", task));
    try {
      CompletableFuture.allOf(
              transfers.stream()
                  .map(
                      each ->
                          CompletableFuture.runAsync(
                              () -> {
                                try {
                                  if (failures.isEmpty()) {
                                    receive(each);
                                  }
                                } catch (IOException e) {
                                  failures.add(e);
                                }
                              },
                              threads))
                  .toArray(CompletableFuture[]::new))
          .join();
    } finally {
      threads.shutdown();
    }
    if (!failures.isEmpty()) {
      throw failures.get(0);
    }
  }

  private void receive(Transfer transfer) throws IOException {
    if (transfer.base().equals(transfer.part().id())) {
      return;
    }
    try {
      ZfsReceive receive =
          new ZfsReceive(
              pool, from, new Offer.Request(transfer.part().path(), transfer.base(), ""));
      if (transfer.target() == null) {
        receive.create(transfer.into());
      } else {
        receive.update(transfer.target());
      }
    } catch (DataException e) {
      if (String.valueOf(e.getMessage()).contains("stream requires -L")) {
        unfit.add(transfer.into());
      }
      throw e;
    }
  }

  /**
   * Applies the replicated properties. Sets {@code canmount} first, so that setting a mount point
   * does not mount the dataset.
   */
  private void setProperties(ZfsPart part, Map<String, String> wanted) throws IOException {
    String canMount = "off".equals(wanted.get("canmount")) ? "off" : "noauto";
    if (!part.value("canmount").equals(canMount)) {
      zfs.run("set", "canmount=" + canMount, part.name());
    }
    Map<String, String> present = part.carried();
    for (String property : part.values().keySet()) {
      String value = wanted.get(property);
      if (ZfsPart.isCarried(property) && !Objects.equals(value, present.get(property))) {
        zfs.run(
            value == null
                ? List.of("inherit", property, part.name())
                : List.of("set", property + "=" + value, part.name()));
      }
    }
  }

  private static List<ZfsPart> interrupted(ZfsPool pool) throws IOException {
    return pool.isOpenZfs()
        ? copyAndIncoming(pool).stream()
            .filter(part -> !part.value("receive_resume_token").isEmpty())
            .toList()
        : List.of();
  }

  private static List<ZfsPart> copyAndIncoming(ZfsPool pool) throws IOException {
    return Stream.concat(pool.tree(pool.copy).stream(), pool.tree(pool.incoming).stream()).toList();
  }
}
