using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;

namespace DEngine.Simulation.Backups.Drills;

/// <summary>Performs a <see cref="DrillStep"/>: it harms a copy of a node's directory, gets the data out of it, and puts a new cluster in its place.</summary>
internal sealed class RecoveryDrill
{
    private const string DirectoryName = "the directory";

    private readonly SimulatedWorld _world;
    private readonly RunPlan _plan;
    private readonly SimulatedNode _node;
    private readonly DrillStep _step;
    private readonly DrillDirectory _directory;
    private readonly MachineDisk _machineFiles;
    private readonly OfflineTools _tools;
    private readonly Salvage? _salvage;
    private readonly bool _isSpaceShort;
    private readonly long _bump;
    private DeterministicRandom _random;

    public RecoveryDrill(SimulatedWorld world, RunPlan plan, DrillStep step)
    {
        (_world, _plan, _node, _step, _random) = (world, plan, world.Nodes[step.Node], step, new DeterministicRandom((ulong)step.Seed));
        _directory = new DrillDirectory(_node.Disk, new DeterministicRandom(_random.NextUInt64()));
        _machineFiles = _node.Durability?.Disk.Copy() ?? new MachineDisk();
        PasswordHash? password = _random.Chance(0.2) ? PasswordHash.Of(DrillOutcome.Password, new byte[PasswordHash.SaltBytes], iterations: 1) : null;
        _tools = new OfflineTools(plan, _node, _machineFiles) { RootPassword = password };
        _salvage = step.Tool == OfflineTool.Salvage ? new Salvage() : null;
        _isSpaceShort = _random.Chance(0.6);
        _bump = step.Tool != OfflineTool.Recover && _random.Chance(0.4) ? _random.Between(1, 1L << 40) : 0;
    }

    /// <summary>Whether the node's own directory lacks something that it should have, or the drill has harmed its log.</summary>
    private bool MayLackLog => _step.Fault is DrillFault.Log or DrillFault.Both || _node.Durable.LastAcknowledgedEntry.Index == 0
        || _node.IsMissingAcknowledgedData || _node.Truth.Corruption != default || _node.IsCorrupted;

    /// <summary>Whether the state of a durable state machine may be unavailable, which only a salvage gets past.</summary>
    private bool MayLackMachine => _node.Durability is not null && (_step.Fault != DrillFault.Nothing || _machineFiles.Faulted.Count > 0
        || _machineFiles.Failed.Count > 0 || _world.Machine!.Own.MayFail || _world.Branches.HasForked);

    /// <returns>The result, or null if the tool has a good reason to save nothing.</returns>
    public DrillOutcome? Run()
    {
        if (_step.Fault is DrillFault.Log or DrillFault.Both) _directory.HarmLog(_plan.Disk.MendBytesMax);
        if (_step.Fault is DrillFault.Pages or DrillFault.Both) _directory.HarmPages();
        if (_step.Fault == DrillFault.Machine)
            _machineFiles.InjectFault((FileFault)_random.Next(Enum.GetValues<FileFault>().Length), _world.Nodes[0].Durability?.Disk ?? new(), ref _random);
        if (_directory.Unchanged("reading it", TrySave) is not var (install, warning)) return null;
        if (_step.Tool == OfflineTool.Recover) Recover(install, warning);
        else ResetAndRestore(install);

        var outcome = new DrillOutcome(_world, _plan, _step, _tools.Start(_directory.Disk))
        {
            Bump = _bump,
            HasPassword = _tools.RootPassword is not null,
            Lost = _salvage?.Keys ?? new LostKeys(),
            Warning = warning,
        };
        BackupCollection.CheckComplete(_node, outcome.Last, warning);
        return outcome;
    }

    /// <returns>The action that writes the saved state to a disk, and the tool's warning.</returns>
    private (Action<IDisk> Install, string Warning)? TrySave()
    {
        try
        {
            bool sharesPages = _step.Tool == OfflineTool.Recover && _isSpaceShort && _directory.Disk.Shown().Any(static name => PageName.TryParse(name, out _));
            if (sharesPages && _tools.TrySaveAsCheckpoint(_directory.Disk) is var (files, missing))
                return (disk => Array.ForEach(files, file => DrillDirectory.Write(disk, file.Name, file.Bytes)), missing);
            (byte[] backup, string warning) = _tools.Save(_directory.Disk, _salvage);
            return (disk => _tools.Install(backup, disk, _bump, _isSpaceShort), warning);
        }
        catch (IOException rejection)
        {
            bool isJustified = _salvage is null
                ? MayLackLog || _step.Fault == DrillFault.Pages || MayLackMachine
                : MayLackLog && _node.ReadTruth(_directory.Disk).ReadableSnapshot.Index == 0;
            if (isJustified) return null;
            throw new ViolationException($"BAK nothing is saved: {rejection.Message}");
        }
    }

    private void Recover(Action<IDisk> install, string warning) => _directory.RunToCompletion(() =>
    {
        if (DirectoryChange.FindUnfinished(_directory.Disk) != ChangeKind.Recover)
        {
            DirectoryChange.BeginRecover(_directory.Disk, staged =>
            {
                install(staged);
                return warning;
            });
        }

        if (DirectoryChange.FinishRecover(_directory.Disk, names => names.ToList().ForEach(_directory.Disk.Delete)) != warning)
            throw new ViolationException($"BAK the recovery loses its warning: {warning}");
    });

    private void ResetAndRestore(Action<IDisk> install)
    {
        CheckRestoreIsRejected();
        _directory.RunToCompletion(() => DirectoryChange.Reset(_directory.Disk));
        if (_directory.Disk.Shown().FirstOrDefault(NodeFiles.Includes) is { } left) throw new ViolationException($"BAK a reset leaves {left}");
        _directory.RunToCompletion(() =>
        {
            using DirectoryChange change = DirectoryChange.BeginRestore(_directory.Disk, DirectoryName);
            install(_directory.Disk);
            change.Commit();
        });
        CheckRestoreIsRejected();
    }

    private void CheckRestoreIsRejected() => _directory.Unchanged("a rejected restore", () =>
    {
        try
        {
            DirectoryChange.BeginRestore(_directory.Disk, DirectoryName).Dispose();
        }
        catch (IOException rejection)
        {
            return rejection;
        }

        throw new ViolationException("BAK a restore begins in a directory that has a node's data");
    });
}
