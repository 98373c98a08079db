using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Answers;
using DEngine.Simulation.Invariants.Logs;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Identity;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>What is held against the log while the process runs, and the <see cref="TrialStarts"/> on copies of its directory.</summary>
internal sealed partial class SimulatedNode
{
    /// <summary>That a trial follows a step of the disk, for each trial that the plan allows: by what the step has written.</summary>
    private const double AfterEntries = 0.001, AfterCut = 0.02, AfterRecovery = 0.25;

    private double _trialChance;
    private long _diskSteps;

    private WatchedLog Watch(WriteAheadLog log, NodeRecovery recovery, DirectoryLife life)
    {
        bool isRecovering = recovery.Storage.Recovery != RecoveryReason.None;
        VoteCopyChecker? copy = VoteCopy.Read(Disk) is { } said && !Faults.HasRefused
            ? new VoteCopyChecker(Id, said with { Owner = life.Directory.Value, Life = life.Incarnation.Starts }, isRecovering, _plan.Disk.Flush is not null)
            : null;
        Faults.Files = new LogFileChecker(Id, Disk, _plan.Disk, copy);
        var groups = new GroupCommitChecker(Id, _plan.Disk, _worker.CountWaiting);
        return new WatchedLog(log, Disk, new WriteOrderChecker(Id, _worker.CountWaiting), Syncs, Faults.Files, groups, write =>
        {
            _world.Limits.OnWritten(Id, write, log);
            bool isCut = write.TruncateFrom is not null || write.DropBefore is not null;
            _trialChance = Math.Max(_trialChance, write.Recovery is not null ? AfterRecovery : isCut || IsRotten ? AfterCut : AfterEntries);
        });
    }

    /// <summary>A directory that has been damaged has a past worth more trials.</summary>
    private void DrawTrial()
    {
        double chance = _trialChance * _plan.Disk.TrialsMax;
        _trialChance = 0;
        long tried = _world.Contents[Quantity.Trials];
        if (chance == 0 || tried >= _plan.Disk.TrialsMax * (IsRotten ? 3 : 1)) return;
        DeterministicRandom random = _draws.Of(Concern.Trial, Position, ++_diskSteps);
        if (!random.Chance(chance) || !HasOwnDirectory || Faults.Misdirected is not null) return;
        _world.Contents.Reach(Quantity.Trials, tried + 1);
        using SimulatedDisk copy = Disk.Copy();
        copy.ProcessCrash();
        copy.CapacityBytes = long.MaxValue;
        bool isAtRest = !IsDropping && !Durable.IsWriting;
        using SimulatedDisk second = copy.Copy();
        if (random.Chance(0.05)) TryMixedFiles(copy, ref random);
        else TrialOn(copy).Run(isAtRest, ref random);
        TrialOn(second).RunWithLostPart(ref random);
    }

    private TrialStarts TrialOn(SimulatedDisk copy) => new(Id, copy, Durable.Copy(), _plan.Disk.MendBytesMax, hasShortSegments =>
        StartOn(copy, hasShortSegments ? LogOptions() with { SegmentBytes = WriteAheadLogOptions.SegmentBytesMin } : LogOptions()));

    /// <summary>The log is of another directory than the identity beside it, or of an earlier life of it (Z8).</summary>
    private void TryMixedFiles(SimulatedDisk copy, ref DeterministicRandom random)
    {
        if (IsRotten) return;
        if (random.Chance(0.5))
        {
            // The lives between went without this log.
            DirectoryIdentity.OnLogOpened(copy);
            BeginLife(copy);
            DirectoryIdentity.OnLogOpened(copy);
            if (random.Chance(0.3) && ReadTruth(copy) is { BytesBehindEnd: 0, Copies: [_, _] places })
                AimedDamage.Apply(copy, places[(int)random.Next(2)], Harm.Zeros, ref random);
            if (random.Chance(0.7)) TrialStarts.EndHalfWay(copy, (int)random.Between(6, 30), () => StartOn(copy, LogOptions()));
            for (int starts = 0; starts < 2; starts++)
            {
                if (StartOn(copy, LogOptions()).Storage.Recovery != RecoveryReason.Superseded)
                    throw new ViolationException($"IDN {Id} would count with the log of an earlier life of its directory");
            }

            return;
        }

        // Either kind of file says whose the log is.
        bool losesCopy = random.Chance(0.5);
        foreach (string file in copy.Shown().Where(file => losesCopy ? file == VoteCopy.File : IsSegment(file))) copy.Lose(file);
        if (WriteAheadLog.OwnerOf(copy) != Identity) throw new ViolationException($"IDN the log of {Id} does not say whose it is");
        try
        {
            StartOn(copy, LogOptions() with { Owner = new NodeIdentity(~Identity.Value) });
        }
        catch (ForeignStorageException)
        {
            return;
        }

        throw new ViolationException($"IDN {Id} would start on the log of another directory");
    }

    /// <summary>As <see cref="Start"/>. The identity gets no room: it needs none.</summary>
    private NodeRecovery StartOn(SimulatedDisk copy, WriteAheadLogOptions options)
    {
        copy.CapacityBytes = 0;
        DirectoryLife life = BeginLife(copy);
        copy.CapacityBytes = long.MaxValue;
        if (life.Directory != Identity || life.InLog == 0) throw new ViolationException($"IDN {Id} would start as {life}, on the directory {Identity}");
        var log = new WriteAheadLog(copy, options with { Life = life.Incarnation.Starts, LifeKnown = life.InLog, MachineNote = null });
        NodeRecovery found = NodeRecovery.Read(log, new SnapshotFiles(copy), MachineOver(new OnceOnlyStore(Id, _plan.TreeFill)), _plan.Node.Sessions);
        found.Restore?.Dispose();
        DirectoryIdentity.OnLogOpened(copy);
        return found;
    }
}
