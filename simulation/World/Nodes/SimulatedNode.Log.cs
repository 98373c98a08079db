using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Invariants.Logs;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Identity;
using DEngine.Storage.Wal;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The checkers that watch the log while the process runs.</summary>
internal sealed partial class SimulatedNode
{
    /// <summary>
    /// The options for opening a log on a copy of the directory. They omit the machine note, a marker outside the directory that records a failed sync,
    /// because a trial on a copy must not change it.
    /// </summary>
    public WriteAheadLogOptions LogOptionsForCopy() => LogOptions() with { MachineNote = null };

    private WatchedLog Watch(WriteAheadLog log, NodeRecovery recovery, DirectoryLife incarnation)
    {
        bool isRecovering = recovery.Storage.Recovery != RecoveryReason.None;
        VoteCopyChecker? copy = VoteCopy.Read(Disk) is { } stored && !Faults.HasRejected
            ? new VoteCopyChecker(Id, stored with { Owner = incarnation.Directory.Value, IncarnationNumber = incarnation.Incarnation.Starts },
                isRecovering, _plan.Disk.Flush is not null)
            : null;
        Faults.Files = new LogFileChecker(Id, Disk, _plan.Disk, copy);
        var groups = new GroupCommitChecker(Id, _plan.Disk, _worker.CountWaiting);
        var order = new WriteOrderChecker(Id, _worker.CountWaiting);
        return new WatchedLog(log, Disk, order, Syncs, Faults.Files, groups, write => _world.Limits.OnWritten(Id, write, log));
    }
}
