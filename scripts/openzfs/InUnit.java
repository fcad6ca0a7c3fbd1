import io.ssyncd.data.DataDriver;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.Drivers;
import java.io.IOException;
import java.util.Locale;
import java.util.Set;

/** What the daemon does to disks, run in its place by its unit: {@code zfs|btrfs FROM TO STEP}. */
final class InUnit {
  private static final GenerationName FIRST = new GenerationName(1, 1);
  private static final GenerationName LAST = new GenerationName(1, 2);

  public static void main(String[] words) throws IOException {
    DataDriver from = open(words[0], words[1]);
    DataDriver to = open(words[0], words[2]);
    if (words[3].equals("copy")) {
      from.snapshot(FIRST, null);
      to.pull(FIRST, from.offer(FIRST), 1);
      return;
    }
    from.takeDown(1);
    from.snapshot(LAST, FIRST);
    from.shelve(1);
    to.pull(LAST, from.offer(LAST), 1);
    to.prepare(LAST, 1);
    to.goLive(1);
    to.prune(Set.of(FIRST), Set.of(FIRST));
  }

  private static DataDriver open(String kind, String top) throws IOException {
    Dataset.FileSystem system = Dataset.FileSystem.valueOf(kind.toUpperCase(Locale.ROOT));
    DataDriver driver = Drivers.open(new Dataset("www", system, top + "/www", top + "/copies"));
    driver.check();
    driver.recover(1);
    return driver;
  }
}
