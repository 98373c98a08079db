using System.Buffers;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Backups;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Backups.Drills;

/// <summary>The state that a node would start with.</summary>
internal sealed record StartingState(NodeRecovery Found, Applier Applier, OnceOnlyStore Store, IStateMachine Machines);

/// <summary>Combines the production classes as the offline commands do, but on simulated disks.</summary>
/// <param name="plan">The plan of the cluster.</param>
/// <param name="node">The node whose directory the commands read.</param>
/// <param name="machineFiles">The files of the node's durable state machines, which are only copied.</param>
internal sealed class OfflineTools(RunPlan plan, SimulatedNode node, MachineDisk machineFiles)
{
    /// <summary>The password to give to the root user, or null to keep the current one.</summary>
    public PasswordHash? RootPassword { get; init; }

    private PageOptions PageOptions => plan.Pages.ToOptions(plan.Disk, plan.TreeFill) with { PageBytes = Math.Max(plan.Pages.PageBytes, 1024) };

    /// <summary>Saves a directory as a backup.</summary>
    /// <returns>The backup, and the reason why acknowledged entries may be missing, which is empty if none are.</returns>
    /// <exception cref="IOException">Nothing can be saved.</exception>
    public (byte[] Bytes, string Warning) Save(SimulatedDisk directory, Salvage? salvage)
    {
        var file = new ArrayBufferWriter<byte>();
        string warning = salvage is null ? Read() : salvage.Run(Read);
        return (file.WrittenSpan.ToArray(), warning);

        string Read()
        {
            try
            {
                using SimulatedDisk copy = Copy(directory, salvage);
                using DirectoryPages pages = DirectoryPages.WithoutCleaning(copy, plan.TreeFill);
                return BackupOf(copy, pages, salvage).Write(MachinesOver(pages.Store, machineFiles.Copy()), bytes => file.Write(bytes.Span));
            }
            catch (LostValueException lost)
            {
                using SimulatedDisk copy = Copy(directory, salvage);
                using var values = new ScratchValues(copy);
                var store = new KeyValueStore(PagePlan.PieceBytes, plan.TreeFill, values);
                return BackupOf(copy, pages: null, salvage, lost).Write(MachinesOver(store, machineFiles.Copy()), bytes => file.Write(bytes.Span));
            }
        }
    }

    /// <summary>Saves a directory as a checkpoint that shares the directory's pages, as a recovery on a nearly full volume does.</summary>
    /// <returns>The new directory's files and the warning of <see cref="Save"/>, or null if only <see cref="Save"/> can do the job.</returns>
    public ((string Name, byte[] Bytes)[] Files, string Warning)? TrySaveAsCheckpoint(SimulatedDisk directory)
    {
        using var own = new SimulatedDisk();
        using var copy = new OverlayDisk(directory, FilesOf(directory), own);
        using DirectoryPages pages = DirectoryPages.WithoutCleaning(copy, plan.TreeFill);
        try
        {
            return BackupOf(copy, pages).WriteCheckpoint(MachinesOver(pages.Store, machineFiles.Copy())) is var (warning, names)
                ? ([.. names.Select(name => (name, copy.OriginalOf(name) is { } shared ? directory.Peek(shared) : own.Peek(name)))], warning)
                : null;
        }
        catch (LostValueException)
        {
            return null;
        }
    }

    /// <summary>Writes a backup to a disk that has no files of a node.</summary>
    /// <param name="backup">The backup.</param>
    /// <param name="disk">The target.</param>
    /// <param name="bump">The amount to add to the revision.</param>
    /// <param name="isSpaceShort">Whether to act as on a volume that has no space for a second copy of the data.</param>
    public void Install(byte[] backup, IDisk disk, long bump, bool isSpaceShort)
    {
        var verifier = new SnapshotVerifier();
        verifier.Add(backup);
        using var source = new MemoryStream(backup);
        if (bump == 0 && BackupRestore.NeedsPages(source, verifier.Id, isSpaceShort ? 0 : int.MaxValue, PageOptions))
            BackupRestore.WriteAsPages(source, verifier.Id, disk, PageOptions, store => MachinesOver(store, new MachineDisk()));
        else
            BackupRestore.Write(source, verifier.Id, disk, MachinesOver(store: null, new MachineDisk()), bump);
    }

    /// <summary>Reads a directory as a node's startup does.</summary>
    public StartingState Start(SimulatedDisk directory)
    {
        var store = new OnceOnlyStore(node.Id, plan.TreeFill);
        IStateMachine machines = WatchedMachine.Unwatched(store, node.Home.Machine);
        using var log = new WriteAheadLog(directory, new WriteAheadLogOptions { SegmentBytes = plan.Disk.SegmentBytes, ZeroAheadBytes = 4096 });
        using var snapshots = PagedSnapshots.ForReading(directory);
        NodeRecovery found = NodeRecovery.Read(log, snapshots, machines, plan.Node.Sessions);
        var applier = new Applier(machines, plan.Node.Sessions);
        if (found.Restore is { } restore) applier.Restore(restore, found.Snapshot.Last);
        return new StartingState(found, applier, store, machines);
    }

    private static string[] FilesOf(SimulatedDisk directory) => [.. directory.Shown().Where(NodeFiles.Includes)];

    private static SimulatedDisk Copy(SimulatedDisk directory, Salvage? salvage)
    {
        var copy = new SimulatedDisk();
        if (salvage is not null)
        {
            salvage.Copy(directory, FilesOf(directory), copy);
            return copy;
        }

        foreach (string name in FilesOf(directory))
        {
            using IDiskFile from = directory.Open(name), to = copy.Create(name);
            byte[] bytes = new byte[from.Length];
            to.Write(0, bytes.AsSpan(0, from.Read(0, bytes)));
        }

        return copy;
    }

    private DirectoryBackup BackupOf(IDisk copy, DirectoryPages? pages, Salvage? salvage = null, LostValueException? earlierFailure = null) =>
        new(copy, node.BootId)
        {
            Sessions = plan.Node.Sessions,
            Log = new() { MaxRepairBytes = plan.Disk.MendBytesMax },
            RootPassword = RootPassword,
            Pages = pages,
            Salvage = salvage,
            EarlierFailure = earlierFailure,
        };

    private IStateMachine MachinesOver(IStateMachine? store, MachineDisk files) =>
        WatchedMachine.Unwatched(new OnceOnlyStore(node.Id, plan.TreeFill, store: store), node.Home.Machine, (checker, observer) =>
        {
            // As on the simulated nodes, an application's own database gets no directories, because it cannot open simulated ones.
            if (checker.DurableFrom == 0) return new NamedStateMachine(checker.Name, checker.Create(), observer);
            var machine = new DurableMachine((CustomMachine)checker.Create(), files, checker.DurableFrom) { MayFail = static () => false };
            return new NamedStateMachine(checker.Name, machine, observer).WithDirectories(files.Open(checker.Name, new DeterministicRandom(1)));
        });
}
