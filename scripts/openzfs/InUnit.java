import io.ssyncd.data.DatasetDriver;
import java.util.List;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.DatasetDriverFactory;
import java.io.IOException;
import java.util.Locale;
import java.util.Set;

/** What the daemon does to disks, run in its place by its unit: {@code zfs|btrfs FROM TO STEP}. */
final class InUnit {
  private static final GenerationName FIRST = new GenerationName(1, 1);
  private static final GenerationName LAST = new GenerationName(1, 2);

  public static void main(String[] words) throws IOException {
    DatasetDriver from = open(words[0], words[1]);
    DatasetDriver to = open(words[0], words[2]);
    if (words[3].equals("copy")) {
      from.takeSnapshot(FIRST, null);
      to.pullSnapshot(FIRST, from.createSnapshotOffer(FIRST), 1);
      return;
    }
    from.makeUnavailableToApplications(1);
    from.takeSnapshot(LAST, FIRST);
    from.convertLiveDatasetToReplica(1);
    to.pullSnapshot(LAST, from.createSnapshotOffer(LAST), 1);
    to.beginPromotion(LAST, 1);
    to.makeAvailableToApplications(1);
    to.pruneSnapshots(Set.of(FIRST), Set.of(FIRST));
  }

  private static DatasetDriver open(String kind, String top) throws IOException {
    Dataset.FileSystem system = Dataset.FileSystem.valueOf(kind.toUpperCase(Locale.ROOT));
    DatasetDriver driver = DatasetDriverFactory.create(new Dataset("www", system, top + "/www", top + "/copies", List.of()));
    driver.checkHostRequirements();
    driver.recoverInterruptedOperations(1);
    return driver;
  }
}
