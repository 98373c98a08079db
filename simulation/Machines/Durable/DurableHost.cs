using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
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
    private readonly List<DurableMachine> _machines = [];

    public MachineDisk Disk { get; set; } = new();

    /// <summary>Whether a replica has halted because of its files.</summary>
    public static bool IsFileFault(MachineFault? fault) => fault?.Cause.StartsWith(MachineFault.FilesCausePrefix, StringComparison.Ordinal) == true;

    /// <summary>Called when the process starts, before its state machines are created.</summary>
    public void OnStarting()
    {
        _machines.Clear();
        DeterministicRandom random = _streams.Of(Concern.MachineFiles, node.Position, node.IncarnationNumber);
        if (random.Chance(FaultChance()) && Disk.Directories.Length > 0 && world.Model.PermitsFileFault(node))
        {
            MachineDisk other = world.Nodes[(node.Position + 1) % world.Nodes.Length].Durability!.Disk;
            Disk.InjectFault((FileFault)random.Next(Enum.GetValues<FileFault>().Length), other, ref random);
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
        var durable = new DurableMachine(custom, Disk, machineChecker.DurableFrom)
        {
            Opened = () => world.Contents.Add(Quantity.OpenedMachineFiles),
            MayFail = () => node.Node is { Machines.Set.IsIsolating: true },
        };
        _machines.Add(durable);
        DeterministicRandom random = _streams.Of(Concern.MachineFiles, (_machines.Count * 100) + node.Position, node.IncarnationNumber);
        if (random.Chance(FaultChance())) durable.ArmFailure(ref random);
        return (durable, Disk.Open(machineChecker.Name, new DeterministicRandom(random.NextUInt64())));
    }

    /// <summary>Cancels the write failures that have not happened yet.</summary>
    public void Disarm() => _machines.ForEach(static machine => machine.Disarm());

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
        if (!node.IsCorrupted || replica.LastGoodState?.Header.Files is not { } files) return false;
        string directory = MachineDisk.NameOf(replica.Name, files.Directory);
        return !Disk.Files.Exists(directory)
            || (CauseContains(replica, "lack receipt") && Disk.Saves.Count(save => save.Directory == directory && save.Receipt > files.Receipt) >= 2);
    }

    /// <summary>
    /// Whether the replica has good reason to report that its files do not match the log: they record an entry that an accepted data loss has removed, or
    /// an operator has made the cluster skip a command or adopt one node's state.
    /// </summary>
    private bool IsMismatchExpected(Replica replica) => CauseContains(replica, "do not match the log") && replica.Code!.Durable!.Replay?.Next is { } next
        && (!node.Home.States.Contains(new LogPosition(next.Term, next.Index)) || node.Home.OperatorOf(replica.Name)?.HasOverruled == true);
}
