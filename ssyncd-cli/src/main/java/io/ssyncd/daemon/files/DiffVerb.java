package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Access;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.NotPermittedException;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.daemon.control.Role;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetStatus;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.Withheld;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles {@code files-diff}, which compares this host's files with a version or with another
 * member. Viewers see the contents of world-readable files, and operators also those of
 * group-readable files. Only root can see all contents, with {@code --reveal}.
 */
final class DiffVerb extends Named {
  private static final Logger log = LoggerFactory.getLogger(DiffVerb.class);

  private static final int MOST_FILES = 1000;

  DiffVerb(FileSets sets) {
    super(sets);
  }

  @Override
  void answer(SetStatus set, ObjectNode request, Reply reply)
      throws IOException,
          InterruptedException,
          RefusedException,
          LogUnavailableException,
          NotPermittedException {
    String name = set.set().name();
    Access access = reply.access();
    boolean reveal = request.path("reveal").asBoolean();
    if (reveal && !access.isOwner()) {
      throw new NotPermittedException(
          "only root may use --reveal, because it shows the contents of private files");
    }
    if (reveal) {
      log.info(
          "File set {}: ssyncdctl files diff --reveal showed private file contents to user {}.",
          name,
          access.user());
    }
    String of = against(request.path("of").asText(""), set.current());
    Manifest before = of.isEmpty() ? Manifest.EMPTY : tree(name, of, reply);
    Manifest live = tree(name, "", reply);
    int readers = access.role() == Role.VIEWERS ? Readers.OTHERS : Readers.GROUP | Readers.OTHERS;
    ShownLines lines = new ShownLines(sets, set.set(), before, live, reveal ? 0 : readers);
    List<TreeDiff.Change> changes = TreeDiff.of(before, live);
    // For a file that this member cannot publish, the manifest keeps the last published state, so
    // the comparison alone would miss the difference.
    List<Withheld> withheld = sets.withheld().getOrDefault(name, List.of());
    boolean equal = changes.isEmpty() && withheld.isEmpty();
    ObjectNode result =
        JsonNodeFactory.instance
            .objectNode()
            .put("version", 1)
            .put("set", name)
            .put("against", of)
            .put("result", equal ? "equal" : "differs")
            .put("more", Math.max(0, changes.size() - MOST_FILES));
    if (!withheld.isEmpty()) {
      result.put("withheld", Withheld.describe(withheld));
    }
    ArrayNode files = result.putArray("files");
    for (TreeDiff.Change change : changes.subList(0, Math.min(MOST_FILES, changes.size()))) {
      ObjectNode file = files.addObject().put("path", change.path()).put("change", change.word());
      ArrayNode what = file.putArray("what");
      change.what().forEach(what::add);
      file.set("before", facts(change.before()));
      file.set("after", facts(change.after()));
      lines.into(file, change);
    }
    reply.result(equal ? Exit.OK : Exit.REFUSED, result);
  }

  /**
   * Returns the requested baseline, defaulting to the current version number. Returns an empty
   * string if none was requested and no version exists.
   */
  private static String against(String said, @Nullable SetVersion current) {
    return !said.isEmpty() || current == null ? said : Long.toString(current.number());
  }

  private Manifest tree(String name, String of, Reply reply)
      throws IOException, InterruptedException, RefusedException, LogUnavailableException {
    return Awaited.end(
        sets.manifest(name, of), () -> "reading " + (of.isEmpty() ? "the local files" : of), reply);
  }

  private static @Nullable ObjectNode facts(@Nullable TreeEntry entry) {
    return entry == null
        ? null
        : JsonNodeFactory.instance
            .objectNode()
            .put("type", entry.type().name().toLowerCase(Locale.ROOT))
            .put("mode", "%04o".formatted(entry.mode()))
            .put("owner", entry.owner())
            .put("group", entry.group())
            .put("size", entry.size())
            .put("target", entry.target());
  }
}
