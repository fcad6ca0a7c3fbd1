package io.ssyncd.daemon;

import io.ssyncd.daemon.control.ControlDispatcher;
import io.ssyncd.daemon.control.socket.ControlSocket;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.internal.Interner;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;

/**
 * A daemon whose state diverges from the Raft log, as it would after a bug or memory corruption.
 * While a file named {@code garble} exists next to the data directory, the daemon adds one second
 * to the last access time of each session it applies. Tests substitute this class for {@link Main}
 * through {@code SSYNCD_JAVA_OPTS}.
 */
public final class DivergingStateDaemon {
  private DivergingStateDaemon() {}

  /** Runs the daemon until it is killed or receives a quit request. */
  public static void main(String[] args) throws Exception {
    Path file = Path.of(args[List.of(args).indexOf("--config") + 1]);
    Settings settings = SettingsFile.read(file);
    CountDownLatch end = new CountDownLatch(1);
    try (SyncNode node = new SyncNode(settings.node(), log(settings), settings.kinds());
        ControlSocket control =
            new ControlSocket(
                settings.control().socket(),
                settings.control().mode(),
                settings.control().group(),
                new ControlDispatcher(node, end::countDown))) {
      node.start();
      control.start();
      end.await();
    }
  }

  private static ReplicatedLog log(Settings settings) {
    Path garble = settings.node().dataDirectory().resolveSibling("garble");
    AtomixLog log =
        new AtomixLog(
            settings.node().log(),
            AtomixTuning.defaults().withMinFreeBytes(settings.minFreeBytes()));
    return (ReplicatedLog)
        Proxy.newProxyInstance(
            DivergingStateDaemon.class.getClassLoader(),
            new Class<?>[] {ReplicatedLog.class},
            (proxy, method, values) -> {
              if (method.getName().equals("start")) {
                values[0] = new CorruptingStateMachine((StateMachine) values[0], garble);
              }
              try {
                return method.invoke(log, values);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  private record CorruptingStateMachine(StateMachine machine, Path garble) implements StateMachine {
    @Override
    public Outcome apply(long index, byte[] entry) {
      return machine.apply(index, Files.exists(garble) ? garbled(entry) : entry);
    }

    private static byte[] garbled(byte[] bytes) {
      try {
        if (EntryCodec.decode(bytes, new Interner()) instanceof Entry.Batch batch) {
          return EntryCodec.encode(
              new Entry.Batch(
                  batch.ingester(),
                  batch.epoch(),
                  batch.sequence(),
                  batch.mutations().stream()
                      .map(CorruptingStateMachine::withLaterAccessTime)
                      .toList()));
        }
        return bytes;
      } catch (MalformedEntryException e) {
        return bytes;
      }
    }

    private static Mutation withLaterAccessTime(Mutation mutation) {
      return mutation instanceof Mutation.Put put && put.session() instanceof HttpSession session
          ? new Mutation.Put(
              new HttpSession(
                  session.key(),
                  session.backend(),
                  session.address(),
                  session.lastAccessMs() + 1000))
          : mutation;
    }

    @Override
    public void writeSnapshot(OutputStream to) throws IOException {
      machine.writeSnapshot(to);
    }

    @Override
    public void readSnapshot(InputStream from) throws IOException {
      machine.readSnapshot(from);
    }
  }
}
