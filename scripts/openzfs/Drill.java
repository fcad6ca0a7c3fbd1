import io.ssyncd.data.DatasetDriver;
import io.ssyncd.data.DatasetException.FailureReason;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.DatasetSnapshot;
import java.io.OutputStream;
import java.util.List;
import java.util.Set;

/** Tests the ZFS driver on OpenZFS. scripts/openzfs-drill runs each method as one case. */
final class Drill extends TwoPools {
  private Drill(String name) throws Exception {
    super(name);
  }

  /** Runs the named case. */
  public static void main(String[] name) throws Exception {
    Drill.class.getDeclaredMethod(name[0]).invoke(new Drill(name[0]));
  }

  void unchanged() throws Exception {
    sh("echo 1 >/$A/www/f");
    snapshot(a);
    is("changed", a.mayHaveChangedSinceSnapshot(last), false);
    is("difference", snapshot(a), 0L);
    a.makeUnavailableToApplications(1);
    a.makeAvailableToApplications(1);
    is("difference after a mount", snapshot(a), 0L);
    sh("zfs snapshot $A/www@theirs");
    is("changed by a foreign snapshot", a.mayHaveChangedSinceSnapshot(last), false);
    sh("rm /$A/www/f; zfs snapshot $A/www@later");
    is("changed before a foreign snapshot", a.mayHaveChangedSinceSnapshot(last), true);
    is("a deletion differs", snapshot(a) > 0, true);
  }

  void resumed() throws Exception {
    for (String stream : List.of("full", "incremental")) {
      write("$A/www/" + stream, 8);
      snapshot(a);
      cut(a, b, 6 * MB);
      pull(a, b, 4 * MB);
    }
    handOver(a, b);
  }

  void tokenOfLostSnapshot() throws Exception {
    for (String stream : List.of("full", "incremental")) {
      write("$A/www/" + stream, 3);
      snapshot(a);
      cut(a, b, 2 * MB);
      GenerationName lost = last;
      snapshot(a);
      a.pruneSnapshots(Set.of(lost), Set.of());
      pull(a, b, 4 * MB);
    }
  }

  void tokenOfOtherDataset() throws Exception {
    snapshot(a);
    sh("zfs create $A/other");
    write("$A/other/f", 2);
    sh("zfs snapshot $A/other@" + last.snapshotName());
    sh("! zfs send $A/other@" + last.snapshotName() + " | head -c 1M | zfs receive -s $B/other");
    String token = sh("zfs get -Ho value receive_resume_token $B/other");
    sh("zfs send -nt " + token);
    SnapshotOffer offer = a.createSnapshotOffer(last);
    for (String each : List.of(token, token.substring(0, 60))) {
      fails(
          FailureReason.REFUSED,
          () -> offer.writeSendStream(new SnapshotOffer.StreamRequest("", "", each), OutputStream.nullOutputStream()));
    }
  }

  void tokenOfRawStream() throws Exception {
    sh("zfs create" + KEY + "$A/www/secret");
    write("$A/www/secret/f", 2);
    snapshot(a);
    sh("! zfs send -w $A/www/secret@" + last.snapshotName() + " | head -c 1M | zfs receive -s $B/raw");
    SnapshotOffer.StreamRequest raw = new SnapshotOffer.StreamRequest("", "", sh("zfs list -Ho receive_resume_token $B/raw"));
    fails(FailureReason.REFUSED, () -> a.createSnapshotOffer(last).writeSendStream(raw, OutputStream.nullOutputStream()));
  }

  void bookmarks() throws Exception {
    write("$A/www/f", 2);
    copy(a, b, 3 * MB);
    GenerationName base = last;
    write("$A/www/g", 3);
    snapshot(a);
    a.pruneSnapshots(Set.of(base), Set.of(base));
    is("snapshots", a.snapshots().size(), 1);
    cut(a, b, 5 * MB / 2);
    pull(a, b, 2 * MB);
    a.pruneSnapshots(Set.of(), Set.of());
    is("bookmarks", sh("zfs list -Hrt bookmark $A"), "");
  }

  void largeRecords() throws Exception {
    sh("zfs set recordsize=1M atime=off $A/www");
    write("$A/www/f", 4);
    copy(a, b, 5 * MB);
    handOver(a, b);
    sh("echo x | dd of=/$B/www/f conv=notrunc");
    copy(b, a, 2 * MB);
    handOver(b, a);
  }

  /** The original remembers that it had some; its copy never saw one. */
  void largeRecordsDeleted() throws Exception {
    sh("zfs set recordsize=1M atime=off $A/www; zfs create $A/www/child");
    write("$A/www/f", 2);
    sh("cd /$A/www; cp f child; zpool sync a; rm f child/f");
    copy(a, b, MB);
    handOver(a, b);
    sh("echo 2 >/$B/www/small");
    copy(b, a, MB);
    is("set aside", a.diskStatus().preservedCopies(), List.of("www.lost-1"));
    handOver(b, a);
  }

  /** The leader is lost in the middle of a stream, and comes back with what it alone has. */
  void wayBack() throws Exception {
    sh("zfs create $A/www/child");
    write("$A/www/f", 2);
    copy(a, b, 3 * MB);
    GenerationName common = last;
    write("$A/www/alone", 2);
    snapshot(a);
    cut(a, b, MB);
    b.beginPromotion(common, 2);
    b.makeAvailableToApplications(2);
    a.makeUnavailableToApplications(2);
    a.convertLiveDatasetToReplica(2);
    a.rollBackReplica(common, 2);
    sh("echo 2 >/$B/www/child/g");
    last = new GenerationName(1, last.number() + 1);
    b.takeSnapshot(last, common);
    pull(b, a, MB);
    sh("zfs set mountpoint=/$A/lost $A/copies/www.lost-2; zfs mount $A/copies/www.lost-2");
    sh("test -s /$A/lost/alone");
    a.dropPreservedCopy("www.lost-2", false);
    handOver(b, a);
  }

  void encrypted() throws Exception {
    // handOver reads every file after the last snapshot, which must not count as a change.
    sh("zfs set atime=off $A/www");
    wayBack();
    is("the copy's key", sh("zfs get -Ho value encryptionroot $B/copies/www"), "b/" + top);
    sh("zfs create $B-plain");
    fails(FailureReason.REFUSED, () -> pull(a, open("b/" + top + "-plain"), 9 * MB));
    sh("zfs unmount $B; zfs unload-key $B");
    fails(FailureReason.FAILED, () -> copy(a, b, MB));
    sh("zfs load-key $B");
    pull(a, b, MB);
    is("set aside", b.diskStatus().preservedCopies(), List.of());
  }

  void children() throws Exception {
    sh("zfs create -p $A/www/old/deep; zfs create $A/www/deleted");
    write("$A/www/old/deep/f", 2);
    copy(a, b, 3 * MB);
    GenerationName first = last;
    sh("zfs rename $A/www/old $A/www/new; zfs destroy -r $A/www/deleted");
    copy(a, b, MB);
    b.pruneSnapshots(Set.of(first), Set.of());
    is("left of the deleted one", sh("zfs list -Hro name $B | sed -n /gone/p"), "");
    handOver(a, b);
  }

  void properties() throws Exception {
    String get =
        "zfs get -Ho value mountpoint,xattr,acltype,compression,atime,relatime,exec,setuid ";
    sh("zfs set mountpoint=/mnt/$A xattr=sa acltype=posix compression=zstd relatime=on $A/www");
    sh("zfs set exec=off setuid=off $A/www; zfs create -o atime=off $A/www/child");
    sh("echo 1 >/mnt/$A/child/f");
    String before = sh(get + "$A/www $A/www/child");
    copy(a, b, MB);
    is("copies that are mounted", sh("sed -n \"\\,^$B/,p\" /proc/mounts"), "");
    handOver(a, b);
    is("properties", sh(get + "$B/www $B/www/child"), before);
    copy(b, a, MB);
    handOver(b, a);
    is("properties at home", sh(get + "$A/www $A/www/child"), before);
  }

  void foreignSnapshots() throws Exception {
    copy(a, b, MB);
    GenerationName held = last;
    sh("zfs snapshot $B/copies/www@theirs; zfs hold backup $B/copies/www@" + held.snapshotName());
    sh("echo 1 >/$A/www/f");
    copy(a, b, MB);
    GenerationName free = last;
    copy(a, b, MB);
    b.pruneSnapshots(Set.of(held, free), Set.of());
    is("kept", b.snapshots().stream().map(DatasetSnapshot::name).toList(), List.of(held, last));
    sh("zfs list $B/copies/www@theirs");
  }

  void copyWritten() throws Exception {
    write("$A/www/f", 2);
    copy(a, b, 3 * MB);
    sh("zfs set readonly=off mountpoint=/$B/look $B/copies/www; zfs mount $B/copies/www");
    sh("echo 1 >/$B/look/g; zfs unmount $B/copies/www");
    copy(a, b, MB);
    is("set aside", b.diskStatus().preservedCopies(), List.of("www.lost-1"));
    handOver(a, b);
  }

  void full() throws Exception {
    copy(a, b, MB);
    sh("zfs set quota=2M $B");
    write("$A/www/f", 12);
    fails(FailureReason.FULL, () -> copy(a, b, 13 * MB));
    sh("zfs set quota=none $B");
    pull(a, b, 13 * MB);
  }

  /** By a plain program, and by a service in a sandbox. */
  void inUse() throws Exception {
    for (String how : List.of("", "unshare -m --propagation slave")) {
      String pid = sh("cd /$A/www; " + how + " sleep 600 >/dev/null 2>&1 & sleep 2; echo $!");
      try {
        snapshot(a);
        fails(FailureReason.BUSY, () -> a.makeUnavailableToApplications(1));
      } finally {
        sh("kill " + pid + "; sleep 1");
      }
    }
    a.makeUnavailableToApplications(1);
  }

  /** Its mount is its own, and keeps nothing from being taken down. */
  void container() throws Exception {
    String pid = sh("cd /$A/www; unshare -m sleep 600 >/dev/null 2>&1 & sleep 2; echo $!");
    try {
      a.makeUnavailableToApplications(1);
      copy(a, b, MB);
      sh("echo 1 >/proc/" + pid + "/cwd/late");
      a.convertLiveDatasetToReplica(1);
      sh("! touch /proc/" + pid + "/cwd/later");
      b.beginPromotion(last, 1);
      b.makeAvailableToApplications(1);
      copy(b, a, MB);
      is("set aside", a.diskStatus().preservedCopies(), List.of("www.lost-1"));
    } finally {
      sh("kill " + pid);
    }
  }

  /** All members lose power, and the former leader hands over its last generation. */
  void intentLogAtRelease() throws Exception {
    sh("zfs create $A/www/child");
    crashAfterFsync("/$A/www/child");
    a.makeUnavailableToApplications(1);
    copy(a, b, MB);
    a.convertLiveDatasetToReplica(1);
    b.beginPromotion(last, 1);
    b.makeAvailableToApplications(1);
    is("the fsynced file", sh("cat /$B/www/child/logged"), "acknowledged");
  }

  /** The leader alone crashes, and returns after another member has gone live. */
  void intentLogAtReturn() throws Exception {
    crashAfterFsync("/$A/www");
    GenerationName common = last;
    b.beginPromotion(common, 1);
    b.makeAvailableToApplications(1);
    a.makeUnavailableToApplications(1);
    GenerationName retired = new GenerationName(0, common.number() + 1);
    boolean changed = a.takeSnapshot(retired, common) > 0;
    if (!changed) {
      a.pruneSnapshots(Set.of(retired), Set.of());
    }
    a.convertLiveDatasetToReplica(1);
    if (changed) {
      a.rollBackReplica(common, 1);
    }
    copy(b, a, MB);
    is("set aside", a.diskStatus().preservedCopies(), List.of("www.lost-1"));
    is("the fsynced file", readAside("$A/copies/www.lost-1", "logged"), "acknowledged");
  }

  /** Release 1.0.0 shelved a set with its log. A plain receive would free that log. */
  void intentLogOfCopy() throws Exception {
    crashAfterFsync("/$A/www");
    sh("zfs rename $A/www $A/copies/www");
    b.beginPromotion(last, 1);
    b.makeAvailableToApplications(1);
    copy(b, a, MB);
    is("set aside", a.diskStatus().preservedCopies(), List.of("www.lost-1"));
    is("the fsynced file", readAside("$A/copies/www.lost-1", "logged"), "acknowledged");
  }

  /** The daemon was killed while it had the set mounted for a replay. */
  void interruptedReplay() throws Exception {
    sh("echo 1 >/$A/www/f");
    snapshot(a);
    a.makeUnavailableToApplications(1);
    sh("d=$(mktemp -d /tmp/ssyncd-replay-XXXX)/mnt; mkdir $d; mount -cit zfs -o ro $A/www $d");
    a = open("a/" + top);
    a.makeAvailableToApplications(1);
    is("mounted at", sh("findmnt -no target -S $A/www"), "/a/" + top + "/www");
  }

  /** Another tool takes a recursive snapshot during every stream, also during resumed ones. */
  void snapshotsDuringReceive() throws Exception {
    copy(a, b, MB);
    sh("zfs snapshot -r $B@before");
    duringStream = () -> sh("zfs snapshot -r b@auto" + System.nanoTime());
    write("$A/www/f", 3);
    copy(a, b, 4 * MB);
    write("$A/www/g", 4);
    snapshot(a);
    cut(a, b, 3 * MB);
    pull(a, b, 3 * MB);
    sh("zfs create $A/www/child");
    write("$A/www/child/f", 2);
    write("$A/www/h", 2);
    copy(a, b, 5 * MB);
    sh("zfs list $B/copies/www@before");
    is("set aside", b.diskStatus().preservedCopies(), List.of());
    handOver(a, b);
  }

  /** A snapshot with a hold cannot be destroyed, so the transfer fails and names it. */
  void heldSnapshotDuringReceive() throws Exception {
    copy(a, b, MB);
    write("$A/www/f", 3);
    duringStream = () -> sh("zfs snapshot $B/copies/www@held; zfs hold x $B/copies/www@held");
    fails(FailureReason.FAILED, () -> copy(a, b, 4 * MB));
    duringStream = () -> {};
    pull(a, b, 8 * MB);
    sh("zfs list $B/copies/www@held");
    is("set aside", b.diskStatus().preservedCopies(), List.of());
  }

  void hostProperties() throws Exception {
    String get = "zfs get -Hpo value quota,refquota,reservation,sync,snapdir,my:backup ";
    sh("zfs create $A/www/child");
    sh("zfs set quota=200M refquota=100M reservation=20M sync=always snapdir=visible $A/www");
    sh("zfs set 'my:backup=two words' $A/www/child");
    String before = sh(get + "$A/www $A/www/child");
    String ofCopy = get + "$A/copies/www $A/copies/www/child";
    copy(a, b, MB);
    GenerationName common = last;
    b.beginPromotion(common, 1);
    b.makeAvailableToApplications(1);
    sh("echo 1 >/$A/www/alone");
    a.makeUnavailableToApplications(1);
    snapshot(a);
    a.convertLiveDatasetToReplica(1);
    a.rollBackReplica(common, 1);
    is("after a rewind", sh(ofCopy), before);
    is("reserved twice", sh("zfs get -Hpo value reservation $A/copies/www.lost-1"), "0");

    last = new GenerationName(1, last.number() + 1);
    b.takeSnapshot(last, common);
    b.pruneSnapshots(Set.of(common), Set.of());
    pull(b, a, MB);
    is("after a full copy", sh(ofCopy), before);

    a.rollBackReplica(null, 1);
    pull(b, a, MB);
    is("after the whole copy was set aside", sh(ofCopy), before);
  }

  void filesAtMountPoint() throws Exception {
    sh("zfs create -o mountpoint=/mnt/$A/child $A/www/child");
    copy(a, b, MB);
    a.makeUnavailableToApplications(1);
    a.convertLiveDatasetToReplica(1);
    sh("mkdir -p /$B/www /mnt/$A/child; echo 1 >/$B/www/here; echo 2 >/mnt/$A/child/late");
    DatasetDriver.DiskStatus before = b.diskStatus();
    b.beginPromotion(last, 1);
    b.makeAvailableToApplications(1);
    is("set aside", b.diskStatus().preservedCopies(), List.of("www.lost-1", "www.lost-1-2"));
    is("reported", before.strayPaths(), List.of("/b/" + top + "/www", "/mnt/a/" + top + "/child"));
    is("kept", sh("cat /$B/.www.lost-1/here /mnt/$A/.www.lost-1-2/late"), "1\n2");
    is("listed", b.dropPreservedCopy("www.lost-1", true).contains("/b/" + top + "/.www.lost-1"), true);
    b.dropPreservedCopy("www.lost-1", false);
    sh("test ! -e /$B/.www.lost-1");
    is("left", b.diskStatus().preservedCopies(), List.of("www.lost-1-2"));
  }

  void linkAtMountPoint() throws Exception {
    copy(a, b, MB);
    sh("mkdir /$B/target; echo 1 >/$B/target/here; ln -s target /$B/www");
    handOver(a, b);
    is("mounted at", sh("findmnt -no target -S $B/www"), "/b/" + top + "/target");
    is("set aside", b.diskStatus().preservedCopies(), List.of("www.lost-1"));
  }

  /** An overlay has a private mount of its upper directory, so an unmount succeeds under it. */
  void overlay() throws Exception {
    sh("cd /$A; mkdir www/upper www/work lower merged");
    String layers = "lowerdir=/$A/lower,upperdir=/$A/www/upper,workdir=/$A/www/work";
    sh("modprobe overlay; mount -t overlay none /$A/merged -o " + layers);
    fails(FailureReason.BUSY, () -> a.makeUnavailableToApplications(1));
    sh("umount /$A/merged");
    a.makeUnavailableToApplications(1);
  }

  void dryRun() throws Exception {
    copy(a, b, MB);
    sh("zfs snapshot $B/copies/www@mine");
    b.rollBackReplica(null, 1);
    String lost = "b/" + top + "/copies/www.lost-1";
    is(
        "listed",
        b.dropPreservedCopy("www.lost-1", true),
        List.of(lost, lost + "@" + last.snapshotName(), lost + "@mine"));
  }

  /** A child is ahead of the whole generation, and an operator has written into it. */
  void writtenBeforeRollback() throws Exception {
    sh("zfs create $A/www/child");
    copy(a, b, MB);
    GenerationName whole = last;
    write("$A/www/f", 2);
    snapshot(a);
    cut(a, b, MB);
    writeInto("$B/copies/www/child");
    b.beginPromotion(whole, 1);
    is("set aside", b.diskStatus().preservedCopies(), List.of("www.lost-1"));
    is("kept", readAside("$B/copies/www.lost-1/child", "by-hand"), "1");
  }

  void writtenBeforeDeletion() throws Exception {
    sh("zfs create $A/www/child");
    copy(a, b, MB);
    GenerationName first = last;
    writeInto("$B/copies/www/child");
    sh("zfs destroy -r $A/www/child");
    copy(a, b, MB);
    b.pruneSnapshots(Set.of(first), Set.of());
    is("set aside", b.diskStatus().preservedCopies(), List.of("www.lost-1"));
    is("kept", readAside("$B/copies/www.lost-1", "by-hand"), "1");
  }

  void foreignMounts() throws Exception {
    copy(a, b, MB);
    sh("mkdir -p /$A/www/cache /$B/www; ls /$A/www/.zfs/snapshot/" + last.snapshotName() + "/.");
    sh("mount -t tmpfs none /$A/www/cache; mount -t tmpfs none /$B/www; touch /$B/www/f");
    is("unreplicated", a.diskStatus().unreplicatedPaths(), List.of("/a/" + top + "/www/cache"));
    is("obstacles", b.diskStatus().promotionBlockers().size(), 1);
    fails(FailureReason.REFUSED, () -> b.beginPromotion(last, 1));
    sh("umount /$A/www/cache /$B/www");
    is("obstacles", b.diskStatus().promotionBlockers(), List.of());
    handOver(a, b);
  }
}
