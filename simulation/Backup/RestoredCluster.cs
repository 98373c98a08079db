using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Answers;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Backups;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Backups;

/// <summary>
/// A new cluster that begins with a backup, in a world of its own. The checkers and the model of that world take the entries of the backup for committed, so
/// they judge the restored nodes as any others.
/// </summary>
internal sealed class RestoredCluster
{
    /// <summary>Operations of the disk that a restore of a small backup takes, about.</summary>
    private const int RestoreOperations = 20;

    /// <summary>Of the commands that the backup lacks.</summary>
    private const int RepeatsMax = 24;

    private const double RepeatChance = 0.8;

    private readonly IEnumerable<byte[]> _lost;
    private readonly Backup _backup;
    private readonly SnapshotId _id;
    private readonly RunPlan _plan;
    private readonly SimulatedWorld _world;

    /// <summary>Has applied the entries one by one, and was never restored.</summary>
    private readonly Applier _reference;
    private DeterministicRandom _random;

    /// <param name="old">Of the cluster that the backup is of.</param>
    /// <param name="backup">What it begins with.</param>
    /// <param name="random">Its stream.</param>
    /// <param name="oldBooks">Of the old cluster's own state machine.</param>
    public RestoredCluster(RunPlan old, Backup backup, DeterministicRandom random, MachineBooks? oldBooks = null)
    {
        (_backup, _random) = (backup, random);
        _id = BackupFileJudge.Verify(backup, ref _random);
        LevelChecker.JudgeBackup(backup.Bytes, backup.Entries[^1]);
        _plan = PlainPlan.Beside(old, _random.NextUInt64()) with { Machine = old.Machine, TreeFill = old.TreeFill };
        _plan = _plan with { Application = old.Application with { SlowCallMax = TimeSpan.Zero } };
        SnapshotPolicy quick = old.Node.Snapshots with { ChunkBytes = 32 << 10, WindowBytes = 64 << 10, BytesPerSecondMax = 0 };

        // These nodes have no pages, so the values would not fit a budget that did not count them.
        _plan = _plan with { Node = old.Node with { Snapshots = quick, Memory = old.Pages.PageBytes > 0 ? null : old.Node.Memory } };
        _world = new SimulatedWorld(_plan, new RunScript());
        if (oldBooks is not null) _world.Machine!.Inherit(oldBooks);
        _lost = (oldBooks?.Committed ?? []).Where(step => step is { Kept: null, IsQuery: false } && step.Context.Index > backup.Last.Index)
            .Take(RepeatsMax).Select(step => step.Command);
        _world.Checker.Inherit(backup.Entries);
        _world.Floods.Expect(backup.Entries.Count);
        var store = new OnceOnlyStore(backup.Of, _plan.TreeFill);
        IStateMachine machine = _world.Machine is not { } books ? store
            : new WatchedMachine(backup.Of, store, books, [.. books.All.Select(each => new WatchedReplica(backup.Of, each, each.Create()))]);
        _reference = new Applier(machine, _plan.Node.Sessions);
        foreach (Entry entry in backup.Entries) _ = _reference.Apply(entry, out _);
        _reference.Publish();
    }

    /// <summary>The nodes that form it.</summary>
    public int VoterCount => _plan.NodeCount - _plan.Spares;

    public void JudgeDamagedFiles() => BackupFileJudge.JudgeDamaged(_backup, CreateMachine, ref _random);

    /// <summary>Restores a node's directory, and the power fails right after that. Often it has failed in the middle of a first attempt too.</summary>
    public void Restore(int position)
    {
        SimulatedDisk disk = _world.Nodes[position].Disk;
        if (_random.Chance(0.5)) Interrupt(position);
        disk.Erase();
        Write(disk);
        disk.PowerLoss(ref _random, _random.Chance(0.5) ? PowerLossPolicy.LoseEverything : PowerLossPolicy.Shuffle);
    }

    /// <summary>The power fails at some operation of a restore.</summary>
    public void Interrupt(int position)
    {
        using var disk = new SimulatedDisk(new FaultAt(_random.Next(RestoreOperations), new DiskFault(DiskFaultKind.CrashAfter)));
        try
        {
            Write(disk);
        }
        catch (SimulatedCrashException)
        {
            disk.PowerLoss(ref _random, PowerLossPolicy.Shuffle);
        }

        BackupFileJudge.JudgeInterrupted(_backup, disk);
        _world.Nodes[position].Disk.Become(disk);
    }

    /// <summary>Starts a node whose restore has come to its end. Its start compares the records with the model.</summary>
    public void StartRestored(int position)
    {
        Start(position);
        JudgeState(position, lacksReplies: false);
    }

    /// <summary>Like <see cref="StartRestored"/>, but the node gets time for the commands that a tool without the application's code has left to it.</summary>
    public void StartAlone(int position, bool lacksReplies)
    {
        Start(position);
        SimulatedNode started = _world.Nodes[position];
        bool IsRunning() => started.OwnReplica?.IsRunning != false && started.Node?.Machines?.Set.Find(OwnMachine.PartnerName)?.IsRunning != false;
        if (!IsRunning() && !_world.RunUntil(_world.Queue.Now + (_plan.Node.Raft.ElectionTimeoutMax * 100), IsRunning))
            throw new ViolationException($"BAK {started.Id} is restored, and its state machine does not come to run: {Phases.Describe(_world)}");

        // The only voter may have gone on meanwhile.
        if (started.Node!.AppliedIndex <= _backup.Last.Index) JudgeState(position, lacksReplies);
    }

    public void Start(int position)
    {
        _world.Perform(new RestartStep(position));
        _world.RunUntil(_world.Queue.Now);
    }

    /// <summary>Lets the voters form the cluster and commit entries.</summary>
    public void Form()
    {
        SimulatedNode[] voters = _world.Nodes[..VoterCount].ToArray();
        bool HaveApplied(long index) => voters.All(voter => voter.Node?.AppliedIndex > index) && _world.LeaderOr(-1) >= 0;
        TimeSpan patience = _plan.Node.Raft.ElectionTimeoutMax * 100;
        if (!_world.RunUntil(_world.Queue.Now + patience, () => HaveApplied(_backup.Last.Index)))
            throw new ViolationException($"BAK the restored nodes form no cluster: {Phases.Describe(_world)}");
        Propose();
    }

    /// <summary>All voters run. Callers repeat most commands that the backup lacks. The calls of those, and the calls that were pending, all end.</summary>
    public void EndCalls()
    {
        if (_world.Machine is not { Own.Answerers.IsEmpty: false } books) return;
        foreach (byte[] command in _lost)
        {
            if (_world.LeaderOr(-1) is >= 0 and var leader && _random.Chance(RepeatChance)) _world.Nodes[leader].Call(books.CallOf(command, _random.NextUInt64()));
            _world.RunUntil(_world.Queue.Now + _plan.Node.Raft.HeartbeatInterval);
        }

        if (ServiceJudge.FindEndlessCall(_world, _plan.Node.Raft.ElectionTimeoutMax * 100) is { Length: > 0 } endless) throw new ViolationException(endless);
    }

    /// <summary>A node runs for a while on the directory that it has in the old cluster. It takes nothing from the others, nor they from it.</summary>
    public void Meet(int position, DirectoryImage old)
    {
        SimulatedNode node = _world.Nodes[position];
        _world.Replace(node, old, TimeSpan.Zero);
        _world.RunUntil(_world.Queue.Now);
        LogPosition? last = node.Node?.Raft.Log.Last;
        Propose();
        _world.RunUntil(_world.Queue.Now + (_plan.Node.Raft.ElectionTimeoutMax * 2));
        if (node.Node?.Raft.Log.Last != last) throw new ViolationException($"BAK {node.Id} has the old history up to {last}, and takes entries of the new one");
    }

    /// <summary>What a node's directory is now. Its process ends.</summary>
    public DirectoryImage TakeDirectory(int position)
    {
        _world.Nodes[position].Crash(Unsynced.Stays);
        return _world.Nodes[position].Copy();
    }

    private void JudgeState(int position, bool lacksReplies)
    {
        if (_world.Nodes[position].Node is not { } node || node.AppliedIndex != _backup.Last.Index)
            throw new ViolationException($"BAK n{position + 1} is restored, and does not start with the backup: {Phases.Describe(_world)}");
        if (node.Digest != _reference.Digest || (!lacksReplies && node.ComputeDigest() != _reference.ComputeDigest()))
            throw new ViolationException($"BAK {node.Id} is restored, and has another state or other sessions than the entries give");
    }

    private void Propose()
    {
        if (_world.LeaderOr(-1) is >= 0 and var leader)
        {
            _world.Perform(new ProposeStep(leader, 2));

            // Its event gets a number that the old cluster may have given to another.
            if (_plan.Machine == AlarmService.Plain) _world.Nodes[leader].Call(_world.Machine!.CallOf(AlarmService.NoteOf(token: -2), _random.NextUInt64()));
        }

        _world.RunUntil(_world.Queue.Now + _plan.Node.Raft.HeartbeatInterval);
    }

    private void Write(SimulatedDisk disk)
    {
        using var source = new MemoryStream(_backup.Bytes);
        BackupRestore.Restore(source, _id, disk, "the directory", CreateMachine());
    }

    private IStateMachine CreateMachine() => WatchedMachine.Unwatched(new OnceOnlyStore(_backup.Of, _plan.TreeFill), _world.Machine);
}
