using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// Gets the state of a durable state machine out of the copy of a stopped node's directory. A backup cannot hold a halted replica whose last good state is in
/// files, and a tool has no peer to ask, so the replica has to run.
/// </summary>
internal static class OfflineReplica
{
    /// <summary>Makes a replica run if its files allow that. Call it after the whole log has been applied.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="snapshot">The snapshot that it was restored from.</param>
    /// <param name="isSalvage">Whether commands that halt the replica are skipped.</param>
    /// <returns>A warning if commands were skipped or the files had to be accepted without verification, and otherwise null.</returns>
    public static string? Recover(Replica replica, SnapshotId snapshot, bool isSalvage)
    {
        if (replica.Code?.Durable is null) return null;
        List<string> warnings = [];
        Run();
        if (!replica.IsRunning && (replica.IsReplaying || NeedsFiles(replica)))
        {
            string reason = replica.Fault?.Cause ?? "they contain commands that had not reached this node's log";
            warnings.Add($"The state of \"{replica.Name}\" was saved from files that could not be verified. The cause is that {reason}");
            replica.AdoptFiles();
            Run();
        }

        return warnings.Count > 0 ? string.Join(". ", warnings) : null;

        void Run()
        {
            Drive(replica, snapshot);
            while (isSalvage && NeedsFiles(replica) && replica.Fault is { Kind: HaltKind.Command } fault && replica.TrySkipForSalvage(fault.Index))
            {
                warnings.Add($"Entry {fault.Index} of \"{replica.Name}\" was skipped, and its changes are lost. The cause is that {fault.Cause}");
                Drive(replica, snapshot);
            }
        }
    }

    /// <summary>Replaces a state that the application's code cannot provide with the initial state, so that the rest of the node can be saved.</summary>
    /// <returns>A warning if the state is lost, and otherwise null.</returns>
    public static string? DiscardIfUnusable(Replica replica)
    {
        if (replica.IsRunning || !NeedsFiles(replica) || replica.Code?.Durable is null) return null;
        replica.DiscardState();
        return $"The state of \"{replica.Name}\" is lost, and the backup has its initial state. The cause is that {replica.Fault?.Cause}";
    }

    /// <exception cref="IOException">A backup would lack the replica's state.</exception>
    public static void ThrowIfStateIsMissing(Replica replica)
    {
        if (replica.IsRunning || !NeedsFiles(replica)) return;
        throw new IOException(replica.Code?.Durable is null
            ? $"The state machine \"{replica.Name}\" keeps its state in its own files, which only the application's code can read. Nothing was changed. "
                + "Run the application with the arguments `dengine-recover --yes` (RunDEngineRecovery). An application without a host calls "
                + "EmbeddedEngine.SaveDirectoryAsync or SalvageDirectoryAsync, and restores that backup. See docs/guides/durable-state-machines.md."
            : $"The state machine \"{replica.Name}\" cannot be saved: {replica.Fault?.Cause}. Nothing was changed. "
                + "If the application's code has failed, fix it and save again. Otherwise, save the data directory of another node, or restore a backup. "
                + "As a last resort, `dengine-recover --yes --salvage` (EmbeddedEngine.SalvageDirectoryAsync) "
                + (replica.Fault?.Kind == HaltKind.Command
                    ? "skips the commands that fail, lists them, and keeps the rest of the state."
                    : "saves everything except this state machine."));
    }

    private static bool NeedsFiles(Replica replica) => replica.LastGoodState?.Header.Files is not null;

    private static void Drive(Replica replica, SnapshotId snapshot)
    {
        while (!replica.IsRunning)
        {
            if (replica.HasStepsToTake)
            {
                replica.CatchUp();
                continue;
            }

            // The log is complete, so no further hash can arrive.
            if ((replica.IndexAwaitingHash is > 0 and var waiting ? waiting : replica.UnconfirmedIndex) is > 0 and var index)
            {
                replica.Halt(MachineFault.UnconfirmedAt(index));
                return;
            }

            using MachineJob? job = replica.BeginJob(snapshot);
            job?.Finish();
            if (job is null || !replica.OnJobDone(job) || job.Failure is not null) return;
        }
    }
}
