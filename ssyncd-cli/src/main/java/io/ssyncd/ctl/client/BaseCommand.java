package io.ssyncd.ctl.client;

import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * The base class of all {@code ssyncdctl} subcommands. It obtains the {@link CliContext} from the
 * root command, however deeply the subcommand is nested. The root command must implement {@link
 * CliContext.Provider}.
 */
@Command
public abstract class BaseCommand implements Callable<Integer> {
  @Spec private CommandSpec spec = CommandSpec.create();

  /**
   * Runs the command after picocli has parsed the whole command line.
   *
   * @return the exit code
   * @throws ControlException if the command fails; the root command prints it and uses its exit
   *     code
   */
  protected abstract int run(CliContext context) throws ControlException, InterruptedException;

  @Override
  public final Integer call() throws ControlException, InterruptedException {
    return run(((CliContext.Provider) spec.root().userObject()).context());
  }

  protected final ParameterException usageError(String message) {
    return new ParameterException(spec.commandLine(), message);
  }
}
