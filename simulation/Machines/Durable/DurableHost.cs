using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Machines.Durable;

/// <summary>Gives one node's durable state machine its disk, injects faults there, and judges the halts.</summary>
internal sealed class DurableHost(SimulatedWorld world, RunPlan plan, SimulatedNode node)
{
    private readonly Draws _draws = new(plan.Seed);

    public MachineDisk Disk { get; set; } = new();

    /// <summary>Whether a replica has halted because of its files.</summary>
    public static bool IsOfFiles(MachineFault? fault) => fault?.Cause.StartsWith(MachineFault.OfFiles, StringComparison.Ordinal) == true;

    /// <summary>Called when the process starts. Returns the durable form of a meter, with its directories, if that release is durable.</summary>
    public (Meter Meter, IStateDirectories? Directories) Start(Meter meter)
    {
        DeterministicRandom random = _draws.Of(Concern.MachineFiles, node.Position, node.Life);
        double faultChance = world.IsSettled ? 0 : plan.Application.FileFaultPercent / 100.0;
        if (random.Chance(faultChance) && Disk.Directories.Length > 0)
        {
            MachineDisk other = world.Nodes[(node.Position + 1) % world.Nodes.Length].Durability!.Disk;
            Disk.Harm((FileFault)random.Next(Enum.GetValues<FileFault>().Length), other, ref random);
            world.Contents.Add(Quantity.MachineFileFaults);
        }

        if (random.Chance(0.5)) Disk.KeepCopy();
        if (meter.Version < plan.Application.DurableFrom) return (meter, null);
        var durable = new DurableMeter(meter.Version, MachineForms.Of(plan.Application), Disk, plan.Application.DurableFrom)
        {
            Opened = () => world.Contents.Add(Quantity.OpenedMachineFiles),
            MayFail = () => node.Node is { Machines.Set.IsIsolating: true },
        };
        if (random.Chance(faultChance)) durable.ArmFailure(ref random);
        return (durable, Disk.Open(new DeterministicRandom(random.NextUInt64())));
    }

    public void Crash(Unsynced unsynced)
    {
        DeterministicRandom random = _draws.Of(Concern.MachineFiles, node.Position, -node.Life);
        if (unsynced == Unsynced.Stays) Disk.Files.ProcessCrash();
        else Disk.Files.PowerLoss(ref random, random.Chance(0.5) ? PowerLossPolicy.LoseEverything : PowerLossPolicy.Shuffle);
    }

    /// <summary>Crashes and power losses alone never make a replica reject its files (U15).</summary>
    /// <param name="replica">A replica that has halted because of its files.</param>
    public void JudgeHalt(Replica replica)
    {
        string? open = replica.Code!.Durable!.Directories.Current?.Path;

        // A missing directory cannot be opened, so only the message names it.
        bool isHarmed = Disk.Harmed.Any(name => name == open || Says(replica, name));
        bool hasFailed = open is not null && Disk.Failed.Contains(open) && Says(replica, DurableMeter.Injected);
        bool hadFailedSync = Disk.Failed.Any(name => Says(replica, StateDirectory.EarlierSyncFailure(name).Message));
        bool mayLackSkipped = plan.Machine!.MayFail && Says(replica, "do not match the log");
        if (isHarmed || hasFailed || hadFailedSync || mayLackSkipped || node.IsRotten || node.HasChangedDirectory || world.HasAcceptedLoss) return;
        throw new ViolationException($"OWN {node.Id} rejects files to which nothing has happened: {replica.Fault!.Cause} (U15)");
    }

    /// <summary>
    /// Whether a halted replica's last good state is in files that even an adoption cannot use. Either they were harmed, or corruption has made the node fall
    /// back to an older checkpoint, whose directory or receipt has been deleted since.
    /// </summary>
    public bool HasLostFiles(Replica replica) => IsOfFiles(replica.Fault) && replica.LastGoodState?.Header.Files is { } files
        && MachineDisk.NameOf(files.Directory) is var name
        && (Disk.Harmed.Contains(name) || (node.IsRotten && (!Disk.Files.Exists(name) || Says(replica, "lack receipt"))));

    /// <summary>Whether there is a directory that is not in use, and that no checkpoint has referenced.</summary>
    public bool HasLeftovers(Replica replica) => replica.Code?.Durable is { } durable
        && Disk.Directories.Any(name => name != durable.Directories.Current?.Path && !Disk.IsReferenced(name));

    private static bool Says(Replica replica, string text) => replica.Fault!.Cause.Contains(text, StringComparison.Ordinal);
}
