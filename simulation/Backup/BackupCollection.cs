using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Backups.Drills;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Backups;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Backups;

/// <summary>Takes backups with the production classes during one run, and stores them.</summary>
internal sealed class BackupCollection(SimulatedWorld world, RunPlan plan)
{
    private readonly List<Func<Backup>> _taken = [];

    public RecoveryDrills Drills { get; } = new(world, plan);

    public int Count => _taken.Count;

    /// <summary>
    /// Gets a backup by its number. An online capture is serialized lazily, so that the node keeps running for as long as possible between the capture and the
    /// write.
    /// </summary>
    public Backup this[int number] => _taken[number]();

    /// <summary>Returns the reason why a backup of the node cannot be taken or could not be checked, or null if there is no such reason.</summary>
    public string? FindObstacle(SimulatedNode node, bool isOfDirectory)
    {
        if (Drills.FindObstacle(node) is { } obstacle) return obstacle;
        if (world.Machine is { MayHalt: true } && (isOfDirectory || !HasDatabaseThatResumes(node)))
            return "a restored cluster is checked only in runs without application releases and halts";
        if (isOfDirectory) return null;
        bool serves = node.Node is { AppliedIndex: > 0 } running && !node.HasLeftLoop && running.Gate.Admits(ReadConsistency.Eventual, node.Now);
        return serves && !node.Node!.IsStoreReleased ? null : $"{node.Id} serves no reads, or has applied nothing";
    }

    public void Take(SimulatedNode node, bool isOfDirectory)
    {
        if (FindObstacle(node, isOfDirectory) is not null) return;
        if (isOfDirectory) TakeOfDirectory(node);
        else TakeOnline(node);
    }

    /// <summary>Checks that the backup of a node's directory contains every entry that the disk has reported as written, or comes with a warning.</summary>
    public static void CheckComplete(SimulatedNode node, LogPosition last, string warning)
    {
        LogPosition acknowledged = node.Durable.LastAcknowledgedEntry;
        if (warning.Length == 0 && last < acknowledged)
            throw new ViolationException(
                $"BAK the backup of the directory of {node.Id} ends at {last} without a warning; the node has acknowledged {acknowledged}");

        // A newly received snapshot can connect to the log that was set aside, so the directory may be complete before the running node has recovered (Y4).
        if (warning.Length == 0 && node.Durable.IsIncomplete && node.Durable.HasLostBeyond(last))
            throw new ViolationException($"BAK {node.Id} has not recovered the data that it lost, but the backup of its directory has no warning");
    }

    /// <summary>Returns whether a node's only state machine is a database with a thread, and nothing can halt that after a restore.</summary>
    private bool HasDatabaseThatResumes(SimulatedNode node) => world.Machine is { LateResults.HasUnknownState: false, Own.MayFail: false, Second: null }
        && node.OwnReplica is { Outage: null, Record.Cancellation: null };

    private void TakeOnline(SimulatedNode node)
    {
        SnapshotCapture capture = node.CaptureForBackup();
        LogPosition applied = world.Branches.Of(node.Node!.Raft).PositionAt(node.Node.AppliedIndex);
        Backup? written = null;
        SimulatedPages? pages = node.Pages;
        byte[]? file = null;
        _taken.Add(() => written ??= new Backup(node.Id, Bytes(), world.Checker.EntriesThrough(applied)));
        pages?.Backups.Add(() => Bytes());
        world.Contents.Add(Quantity.OnlineBackups);
        if (node.OwnReplica?.Backlog is { Count: > 0 }) world.Contents.Add(Quantity.LaggingBackups);

        byte[] Bytes() => file ??= pages is null ? Write(capture) : pages.WithoutFaults(() => Write(capture));
    }

    private static byte[] Write(SnapshotCapture capture)
    {
        var file = new ArrayBufferWriter<byte>();
        var writer = new BackupWriter(capture);
        while (writer.Next() is { IsEmpty: false } bytes) file.Write(bytes.Span);
        capture.Dispose();
        return file.WrittenSpan.ToArray();
    }

    /// <summary>Takes a backup from a copy of the node's data directory.</summary>
    private void TakeOfDirectory(SimulatedNode node)
    {
        using SimulatedDisk copy = node.Disk.Copy();
        copy.ProcessCrash();
        copy.CapacityBytes = long.MaxValue;
        var file = new ArrayBufferWriter<byte>();
        var verifier = new SnapshotVerifier();
        LogPosition acknowledged = node.Durable.LastAcknowledgedEntry;
        bool hasBeginning = node.ReadTruth(copy).HasBeginning && !node.HasCorruptedPage;
        string warning;
        try
        {
            warning = new DirectoryBackup(copy, node.BootId) { Sessions = plan.Node.Sessions, Log = new() { MaxRepairBytes = plan.Disk.MendBytesMax } }
                .Write(WatchedMachine.Unwatched(new OnceOnlyStore(node.Id, plan.TreeFill), world.Machine), bytes => file.Write(bytes.Span));
        }
        catch (IOException rejection)
        {
            if (!hasBeginning && (acknowledged.Index == 0 || node.IsMissingAcknowledgedData || node.HasCorruptedPage || node.Truth.Corruption != default))
                return;
            throw new ViolationException($"BAK the directory of {node.Id} has entries up to {acknowledged}, but its backup fails: {rejection.Message}");
        }

        verifier.Add(file.WrittenSpan);
        var backup = new Backup(node.Id, file.WrittenSpan.ToArray(), world.Checker.EntriesThrough(verifier.Last));
        CheckComplete(node, verifier.Last, warning);
        _taken.Add(() => backup);
        world.Contents.Add(Quantity.DirectoryBackups);
    }
}
