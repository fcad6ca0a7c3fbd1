import io.ssyncd.data.DatasetDriver;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetException.FailureReason;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.disk.DatasetDriverFactory;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;

/**
 * The fixture of {@link Drill}. Two pools stand for two members. In shell commands, $A and $B are
 * their datasets for the running case, each with the set www and its copies below it.
 */
class TwoPools {
  static final long MB = 1 << 20;
  static final String KEY = " -o encryption=on -o keyformat=raw -o keylocation=file:///root/key ";

  final String top;
  DatasetDriver a;
  final DatasetDriver b;
  Step duringStream = () -> {};
  GenerationName last;
  long sent;

  interface Step {
    void run() throws Exception;
  }

  TwoPools(String name) throws Exception {
    top = name + ProcessHandle.current().pid();
    String options = name.equals("encrypted") ? KEY : " ";
    sh("for p in $A $B; do zfs create" + options + "$p; done; zfs create $A/www");
    a = open("a/" + top);
    b = open("b/" + top);
  }

  /**
   * Replicates a generation, then leaves pool a as a power cut would, with the file {@code logged}
   * only in an intent log. The pool's file is copied while its transaction group is still open.
   */
  void crashAfterFsync(String directory) throws Exception {
    // The first fsync creates the log, and waits for a transaction group to do so.
    sh("echo 1 | dd of=" + directory + "/first conv=fsync; zpool sync a");
    copy(a, b, MB);
    sh(
        """
        timeout=/sys/module/zfs/parameters/zfs_txg_timeout
        usual=$(cat $timeout); trap 'echo $usual >$timeout' EXIT
        echo 600 >$timeout; zpool sync a
        echo acknowledged | dd of=%s/logged conv=fsync
        cp --sparse=always /a.img /crashed.img
        zpool export a; mv /crashed.img /a.img; zpool import -f -d /a.img a
        """
            .formatted(directory));
    a = open("a/" + top);
    String crashed = directory.substring(1) + "@crashed";
    String send = "zfs send -i @" + last.snapshotName() + " " + crashed;
    is(
        "the length of a stream without the log",
        sh("zfs snapshot " + crashed + "; " + send + " | wc -c; zfs destroy " + crashed),
        "624");
  }

  void writeInto(String dataset) throws Exception {
    sh("zfs set readonly=off mountpoint=/$B/look " + dataset + "; zfs mount " + dataset);
    sh("echo 1 >/$B/look/by-hand; zfs unmount " + dataset);
  }

  String readAside(String dataset, String file) throws Exception {
    sh("zfs set mountpoint=/$A/lost " + dataset + "; zfs mount " + dataset);
    return sh("cat /$A/lost/" + file);
  }

  static DatasetDriver open(String top) throws IOException {
    DatasetDriver driver =
        DatasetDriverFactory.create(new Dataset("www", Dataset.FileSystem.ZFS, top + "/www", top + "/copies", List.of()));
    driver.checkHostRequirements();
    driver.recoverInterruptedOperations(1);
    return driver;
  }

  long snapshot(DatasetDriver live) throws IOException {
    GenerationName base = last;
    last = new GenerationName(1, base == null ? 1 : base.number() + 1);
    return live.takeSnapshot(last, base);
  }

  void copy(DatasetDriver from, DatasetDriver to, long mostBytes) throws IOException {
    snapshot(from);
    pull(from, to, mostBytes);
  }

  void cut(DatasetDriver from, DatasetDriver to, long bytes) throws Exception {
    fails(FailureReason.FAILED, () -> pull(from, to, bytes));
    is("cut", sent > bytes, true);
  }

  void pull(DatasetDriver from, DatasetDriver to, long mostBytes) throws IOException {
    SnapshotOffer offer = from.createSnapshotOffer(last);
    sent = 0;
    to.pullSnapshot(
        last,
        new SnapshotOffer() {
          @Override
          public List<DatasetOrSubvolume> offeredDatasetsOrSubvolumes() {
            return offer.offeredDatasetsOrSubvolumes();
          }

          @Override
          public void writeSendStream(StreamRequest request, OutputStream into) throws IOException {
            offer.writeSendStream(request, breaking(into, mostBytes));
          }
        },
        1);
    List<DatasetSnapshot> all = from.snapshots();
    is("whole", to.snapshots().contains(all.get(all.size() - 1)), true);
  }

  OutputStream breaking(OutputStream into, long mostBytes) {
    return new FilterOutputStream(into) {
      private long written;

      @Override
      public void write(byte[] bytes, int from, int length) throws IOException {
        // This is more than a pipe holds, so the receive has begun.
        if (written < MB / 2 && written + length >= MB / 2) {
          try {
            duringStream.run();
          } catch (Exception e) {
            throw new AssertionError(e);
          }
        }
        written += length;
        sent += length;
        if (sent > mostBytes) {
          throw new IOException("the line breaks after " + mostBytes + " bytes");
        }
        out.write(bytes, from, length);
      }
    };
  }

  void handOver(DatasetDriver from, DatasetDriver to) throws Exception {
    String before = files(from);
    from.makeUnavailableToApplications(1);
    from.convertLiveDatasetToReplica(1);
    String id = to.beginPromotion(last, 1);
    to.makeAvailableToApplications(1);
    is("live", to.liveDatasetId(), id);
    is("files", files(to), before);
  }

  String files(DatasetDriver live) throws Exception {
    String set = live == a ? "$A/www" : "$B/www";
    return sh("m=$(findmnt -no target " + set + "); find $m -type f -execdir cksum {} + | sort");
  }

  void write(String file, int megabytes) throws Exception {
    sh("head -c " + megabytes + "M /dev/urandom >/" + file);
  }

  String sh(String commands) throws Exception {
    String all = "A=a/" + top + " B=b/" + top + "; " + commands;
    Process shell = new ProcessBuilder("sh", "-ec", all).redirectErrorStream(true).start();
    String said = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    is(commands + ": " + said, shell.waitFor(), 0);
    return said.strip();
  }

  static void fails(FailureReason reason, Step step) throws Exception {
    try {
      step.run();
    } catch (IOException e) {
      is(e.getMessage(), DatasetException.reasonOf(e), reason);
      return;
    }
    throw new AssertionError("succeeded, should be " + reason);
  }

  static void is(String what, Object is, Object should) {
    if (!Objects.equals(is, should)) {
      throw new AssertionError(what + ": " + is + ", should be " + should);
    }
  }
}
