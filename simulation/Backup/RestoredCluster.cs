using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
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
/// A new cluster that starts from a backup, in a separate simulated world. The checkers and the model of that world treat the backup's entries as committed, so
/// they check the restored nodes like any other nodes.
/// </summary>
internal sealed class RestoredCluster
{
    /// <summary>The approximate number of disk operations needed to restore a small backup.</summary>
    private const int RestoreOperations = 20;

    /// <summary>The maximum number of commands missing from the backup that callers may retry.</summary>
    private const int RetriesMax = 24;

    private const double RetryChance = 0.8;

    private readonly IEnumerable<byte[]> _lost;
    private readonly Backup _backup;
    private readonly SnapshotId _id;
    private readonly RunPlan _plan;
    private readonly SimulatedWorld _world;

    /// <summary>The reference state, which applied the backup's entries one by one and was never restored.</summary>
    private readonly Applier _reference;
    private DeterministicRandom _random;

    /// <param name="old">The plan of the cluster from which the backup was taken.</param>
    /// <param name="backup">The backup from which the new cluster starts.</param>
    /// <param name="random">The random stream for the new cluster.</param>
    /// <param name="oldChecker">The tracker of the old cluster's application state machine, or null if there is none.</param>
    /// <param name="preformed">The first membership of the old cluster if it was formed before the run, in which case no entry contains it.</param>
    public RestoredCluster(RunPlan old, Backup backup, DeterministicRandom random, StateMachineChecker? oldChecker = null, Membership? preformed = null)
    {
        (_backup, _random) = (backup, random);
        _id = BackupFileChecker.Verify(backup, ref _random);
        LevelChecker.CheckBackup(backup.Bytes, backup.Entries[^1]);
        _plan = PlainPlan.CreateOtherCluster(old, _random.NextUInt64()) with { Machine = old.Machine, TreeFill = old.TreeFill };
        _plan = _plan with { Application = old.Application with { SlowCallMax = TimeSpan.Zero, DatabaseCallers = 0 } };
        _plan = _plan with { Application = _plan.Application with { FileFaultPercent = 0, SlowWritePercent = 0, WriteTimeLimit = TimeSpan.Zero } };
        _plan = _plan with { Application = _plan.Application with { ComesFromSmallDisks = old.Disk.CapacityBytes != long.MaxValue } };
        SnapshotPolicy quick = old.Node.Snapshots with { ChunkBytes = 32 << 10, WindowBytes = 64 << 10, BytesPerSecondMax = 0 };

        // These nodes have no pages. If the old cluster had pages, its memory budget did not count the values, so they would not fit in that budget here.
        _plan = _plan with { Node = old.Node with { Snapshots = quick, Memory = old.Pages.PageBytes > 0 ? null : old.Node.Memory } };
        _world = new SimulatedWorld(_plan, new RunScript());
        if (oldChecker is not null) _world.Machine!.Inherit(oldChecker);
        _lost = (oldChecker?.Committed ?? []).Where(step => step is { Kept: null, IsQuery: false } && step.Context.Index > backup.Last.Index)
            .Take(RetriesMax).Select(step => step.Command);
        _world.Checker.Inherit(backup.Entries);
        var store = new OnceOnlyStore(backup.Of, _plan.TreeFill);
        IStateMachine machine = _world.Machine is not { } machineChecker ? store
            : new WatchedMachine(backup.Of, store, machineChecker, [.. machineChecker.All.Select(each => new WatchedReplica(backup.Of, each, each.Create()))]);
        if (preformed?.Level > FeatureLevel.First) (machine as IMachineSetHolder)?.Set.OnMembers(preformed);
        _reference = new Applier(machine, _plan.Node.Sessions);
        foreach (Entry entry in backup.Entries) _ = _reference.Apply(entry, out _);
        _reference.Publish();
    }

    /// <summary>The number of nodes that form the cluster.</summary>
    public int VoterCount => _plan.NodeCount - _plan.Spares;

    public void CheckCorruptedFiles() => BackupFileChecker.CheckCorrupted(_backup, CreateMachine, ref _random);

    /// <summary>
    /// Restores a node's directory, and simulates a power loss immediately afterwards. Half of the time, a power loss also interrupts an earlier attempt.
    /// </summary>
    public void Restore(int position)
    {
        SimulatedDisk disk = _world.Nodes[position].Disk;
        if (_random.Chance(0.5)) Interrupt(position);
        disk.Erase();
        Write(disk);
        disk.PowerLoss(ref _random, _random.Chance(0.5) ? PowerLossPolicy.LoseEverything : PowerLossPolicy.Shuffle);
    }

    /// <summary>Runs a restore that a power loss interrupts at a random disk operation.</summary>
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

        BackupFileChecker.CheckInterrupted(_backup, disk);
        _world.Nodes[position].Disk.ReplaceWith(disk);
    }

    /// <summary>Starts a node whose restore has completed. At startup, its records are compared with the model.</summary>
    public void StartRestored(int position)
    {
        if (_plan.Application.HasDatabaseThread)
        {
            // The backup may end with steps, and its sessions have no replies of the database.
            StartAlone(position, lacksReplies: true);
            return;
        }

        Start(position);
        CheckState(position, lacksReplies: false);
    }

    /// <summary>
    /// Starts a restored node like <see cref="StartRestored"/>, but gives it time to apply the commands that a restore tool without the application's code has
    /// deferred.
    /// </summary>
    public void StartAlone(int position, bool lacksReplies)
    {
        Start(position);
        SimulatedNode started = _world.Nodes[position];
        bool IsRunning() => started.OwnReplica?.IsRunning != false && started.Node?.Machines?.Set.Find(MachineDefinition.PartnerName)?.IsRunning != false;
        if (!IsRunning() && !_world.RunUntil(_world.Queue.Now + (_plan.Node.Raft.ElectionTimeoutMax * 100), IsRunning))
            throw new ViolationException($"BAK {started.Id} is restored, but its state machine does not start running: {Phases.Describe(_world)}");

        // If the node is the only voter, it may have applied further entries in the meantime.
        if (started.Node!.AppliedIndex <= _backup.Last.Index) CheckState(position, lacksReplies);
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
        TimeSpan timeout = _plan.Node.Raft.ElectionTimeoutMax * 100;
        if (!_world.RunUntil(_world.Queue.Now + timeout, () => HaveApplied(_backup.Last.Index)))
            throw new ViolationException($"BAK the restored nodes form no cluster: {Phases.Describe(_world)}");
        Propose();
    }

    /// <summary>
    /// Retries most of the commands that are missing from the backup, and checks that their external calls and the previously pending calls all finish. All
    /// voters must be running.
    /// </summary>
    public void EndCalls()
    {
        if (_world.Machine is not { Own.Responders.IsEmpty: false } machineChecker) return;
        foreach (byte[] command in _lost)
        {
            if (_world.LeaderOr(-1) is >= 0 and var leader && _random.Chance(RetryChance))
                _world.Nodes[leader].Call(machineChecker.CallOf(command, _random.NextUInt64()));
            _world.RunUntil(_world.Queue.Now + _plan.Node.Raft.HeartbeatInterval);
        }

        ServiceLivenessChecker.FinishCalls(_world, new RecoveryDeadline(_world, _plan));
    }

    /// <summary>
    /// Runs a node for a while on its data directory from the old cluster. The node must not accept entries from the other nodes, nor they from it.
    /// </summary>
    public void RunOnOldDirectory(int position, DirectoryImage old)
    {
        SimulatedNode node = _world.Nodes[position];
        _world.Replace(node, old, TimeSpan.Zero);
        _world.RunUntil(_world.Queue.Now);
        LogPosition? last = node.Node?.Raft.Log.Last;
        Propose();
        _world.RunUntil(_world.Queue.Now + (_plan.Node.Raft.ElectionTimeoutMax * 2));
        if (node.Node?.Raft.Log.Last != last)
            throw new ViolationException($"BAK {node.Id} has the old history up to {last}, but accepts entries of the new one");
    }

    /// <summary>Stops a node's process and returns a copy of its data directory.</summary>
    public DirectoryImage TakeDirectory(int position)
    {
        _world.Nodes[position].Crash(Unsynced.Stays);
        return _world.Nodes[position].Copy();
    }

    private void CheckState(int position, bool lacksReplies)
    {
        if (_world.Nodes[position].Node is not { } node || node.AppliedIndex != _backup.Last.Index)
            throw new ViolationException($"BAK n{position + 1} is restored, but does not start with the backup: {Phases.Describe(_world)}");
        if (node.Digest != _reference.Digest || (!lacksReplies && node.ComputeDigest() != _reference.ComputeDigest()))
            throw new ViolationException($"BAK {node.Id} is restored, but its state or sessions differ from those that the entries produce");
    }

    private void Propose()
    {
        if (_world.LeaderOr(-1) is >= 0 and var leader)
        {
            _world.Perform(new ProposeStep(leader, 2));

            // This command's event gets a number that the old cluster may have assigned to a different event.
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
