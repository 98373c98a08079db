using System.Globalization;
using System.Text.RegularExpressions;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Threads;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Machines.Durable;

/// <summary>
/// Provides the disk for one node's durable state machines, injects faults into it, and checks that a replica halts over its files only for a reason.
/// Such a state machine keeps its state in its own files, together with receipts, which are numbered records of the entries that it has applied.
/// </summary>
internal sealed class DurableHost(SimulatedWorld world, RunPlan plan, SimulatedNode node)
{
    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly List<(string Name, DurableMachine Machine)> _machines = [];

    public MachineDisk Disk { get; set; } = new();

    /// <summary>Whether the state machines write each change twice, as SQLite does. It is one of the forms that the seed selects.</summary>
    public bool DefersWrites => plan.Application.FormsSeed % 3 == 2 || plan.Application.HasDatabaseThread;

    /// <summary>Returns a nearby forms seed for which <see cref="DefersWrites"/> is true.</summary>
    public static int WithDeferredWrites(int formsSeed) => (formsSeed / 3 * 3) + 2;

    /// <summary>Whether a replica has halted because of its files.</summary>
    public static bool IsFileFault(MachineFault? fault) => fault?.Detail == HaltDetail.Files;

    /// <summary>Called when the process starts, before its state machines are created.</summary>
    public void OnStarting()
    {
        // After a rollback, a directory may belong to a state machine that was not durable in the previous process.
        bool hasDigests = _machines.TrueForAll(static each => each.Machine.StateDigest != 0)
            && !Disk.Directories.Except(_machines.SelectMany(each => Disk.DirectoriesOf(each.Name))).Any();
        _machines.Clear();
        DeterministicRandom random = _streams.Of(Concern.MachineFiles, node.Position, node.IncarnationNumber);
        if (random.Chance(FaultChance()) && Disk.Directories.Length > 0 && world.Model.PermitsFileFault(node))
        {
            MachineDisk other = world.Nodes[(node.Position + 1) % world.Nodes.Length].Durability!.Disk;
            Disk.InjectFault(random.Chance(0.4) ? FileFault.Undetected : (FileFault)random.Next((int)FileFault.Undetected), other, ref random, hasDigests);
            world.Contents.Add(Quantity.MachineFileFaults);
        }

        if (random.Chance(0.5)) Disk.KeepCopy();
    }

    /// <summary>Returns the durable form of a state machine with its directories, or the state machine itself if its release is not durable.</summary>
    public (IStateMachine Machine, IStateDirectories? Directories) Wrap(StateMachineChecker machineChecker, IStateMachine machine)
    {
        if (machineChecker.DurableFrom == 0 || machine is not (CustomMachine custom and IVersionedStateMachine code)
            || code.Version < machineChecker.DurableFrom)
            return (machine, null);
        DurableMachine durable = custom is RowDatabase && node.DatabaseThread is { } thread
            ? thread.Machine = new ThreadedMachine(custom, Disk, thread, plan.Application.WriteTimeLimit)
            : DefersWrites ? new DeferringMachine(custom, Disk, machineChecker.DurableFrom, () => node.Node is { Raft.IsRoomShort: true })
            : new DurableMachine(custom, Disk, machineChecker.DurableFrom);
        durable.Opened = () => world.Contents.Add(Quantity.OpenedMachineFiles);
        durable.MayFail = () => node.Node is { Machines.Set.IsIsolating: true };
        durable.MayLoseFiles = () => world.Model.PermitsFileFault(node);
        _machines.Add((machineChecker.Name, durable));
        DeterministicRandom random = _streams.Of(Concern.MachineFiles, (_machines.Count * 100) + node.Position, node.IncarnationNumber);
        if (random.Chance(2 * FaultChance())) durable.ArmFailure(ref random);
        return (durable, Disk.Open(machineChecker.Name, new DeterministicRandom(random.NextUInt64()), () => random.Chance(2 * FaultChance())));
    }

    /// <summary>Cancels the write failures that have not happened yet.</summary>
    public void Disarm() => _machines.ForEach(static each => each.Machine.Disarm());

    public void Crash(Unsynced unsynced)
    {
        DeterministicRandom random = _streams.Of(Concern.MachineFiles, node.Position, -node.IncarnationNumber);
        if (unsynced == Unsynced.Stays) Disk.Files.ProcessCrash();
        else Disk.Files.PowerLoss(ref random, random.Chance(0.5) ? PowerLossPolicy.LoseEverything : PowerLossPolicy.Shuffle);
    }

    /// <summary>Checks that a halt is justified. Crashes and power losses alone must never make a replica reject its files (U15).</summary>
    /// <param name="replica">A replica that has halted because of its files.</param>
    public void CheckHalt(Replica replica)
    {
        string? open = replica.Code!.Durable!.Directories.Current?.Path;

        // A missing directory cannot be opened, so only the message names it.
        bool isHarmed = Disk.Faulted.Any(name => name == open || CauseContains(replica, name[^16..]));
        bool hasFailed = open is not null && Disk.Failed.Contains(open) && CauseContains(replica, DurableMachine.Injected);
        bool hadFailedSync = Disk.Failed.Any(name => CauseContains(replica, StateDirectory.EarlierSyncFailure(name).Message));
        if (isHarmed || hasFailed || hadFailedSync || IsCheckpointOutdated(replica) || IsMismatchExpected(replica)) return;
        throw new ViolationException($"OWN {node.Id} rejects files to which nothing has happened: {replica.Fault!.Cause} (U15)");
    }

    /// <summary>Whether there is a directory that is not in use, and that no checkpoint has referenced.</summary>
    public bool HasLeftovers(Replica replica) => replica.Code?.Durable is { } durable
        && Disk.DirectoriesOf(replica.Name).Any(name => name != durable.Directories.Current?.Path && !Disk.IsReferenced(name));

    private static bool CauseContains(Replica replica, string text) => replica.Fault!.Cause.Contains(text, StringComparison.Ordinal);

    private double FaultChance() => world.IsSettled ? 0 : plan.Application.FileFaultPercent / 100.0;

    /// <summary>
    /// Whether corruption has made the node fall back to a checkpoint that is no longer usable. Its directory was replaced and deleted, or two later saves
    /// have released its receipt. The receipt of the checkpoint before the newest one must still exist.
    /// </summary>
    private bool IsCheckpointOutdated(Replica replica)
    {
        // A replica that halts at startup has no last good state yet, so only the message says what the checkpoint refers to.
        Match lack = Regex.Match(replica.Fault!.Cause, @"files in (\S+) lack receipt (\d+)");
        return node.IsCorrupted && (CauseContains(replica, "is missing from the folder") || (lack.Success && Disk.Saves.Count(save =>
            save.Directory == lack.Groups[1].Value && save.Receipt > long.Parse(lack.Groups[2].Value, CultureInfo.InvariantCulture)) >= 2));
    }

    /// <summary>
    /// Whether the replica has good reason to report that its files do not match the log: they record an entry that an accepted data loss has removed, or
    /// an operator has made the cluster skip a command or adopt one node's state.
    /// </summary>
    private bool IsMismatchExpected(Replica replica) => CauseContains(replica, "do not match the log") && replica.Code!.Durable!.Replay?.Next is { } next
        && (!node.Home.States.Contains(new LogPosition(next.Term, next.Index)) || node.Home.OperatorOf(replica.Name)?.HasOverruled == true);
}
