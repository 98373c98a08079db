using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Identity;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>Occasionally copies the directory of a running simulated node, and runs <see cref="CorruptedStartups"/> on the copy.</summary>
internal sealed class CorruptedCopies(RunPlan plan) : IWorldWatcher
{
    private const string Cluster = "simulated";
    private const int CopiesMax = 12;

    private DeterministicRandom _random = new(plan.Seed);

    public int Count { get; private set; }

    public void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
        if (happened != EventKind.DiskDone || node.Node is null || Count == CopiesMax) return;

        // A directory that has been corrupted before reaches rarer cases.
        double chance = node.Durable.IsMarkedRecovering ? 0.3 : node.IsCorrupted ? 0.1 : 0.03;
        if (!_random.Chance(chance) || !node.HasOwnDirectory || node.Faults.Misdirected is not null) return;
        Count++;
        using SimulatedDisk copy = node.Disk.Copy();
        copy.ProcessCrash();
        copy.CapacityBytes = long.MaxValue;
        using SimulatedDisk second = copy.Copy();
        if (node.IsCorrupted || _random.Chance(0.8)) StartsOn(node, copy).Run(isThorough: !node.IsDropping && !node.Durable.IsWriting, ref _random);
        else if (_random.Chance(0.7)) CheckOlderLog(node, copy);
        else CheckForeignLog(node, copy);
        StartsOn(node, second).RunWithLostPart(ref _random);
    }

    private CorruptedStartups StartsOn(SimulatedNode node, SimulatedDisk copy) =>
        new(node.Id, copy, node.Durable.Copy(), plan.Disk.MendBytesMax, hasShortSegments =>
        Start(node, copy, hasShortSegments ? node.LogOptionsForCopy() with { SegmentBytes = WriteAheadLogOptions.SegmentBytesMin } : null));

    /// <summary>
    /// Advances the directory's identity file by one startup that the log does not record, as if an older log had been put back. Every later
    /// startup must report that the log is superseded (Z8).
    /// </summary>
    private void CheckOlderLog(SimulatedNode node, SimulatedDisk copy)
    {
        DirectoryIdentity.OnLogOpened(copy);
        BeginIncarnation(node, copy);
        DirectoryIdentity.OnLogOpened(copy);
        if (_random.Chance(0.3) && node.ReadTruth(copy) is { BytesAfterEnd: 0, Copies: [_, _] places })
            TargetedCorruption.Apply(copy, places[(int)_random.Next(2)], CorruptionKind.Zeros, ref _random);
        if (_random.Chance(0.7)) CorruptedStartups.CrashDuringStartup(copy, (int)_random.Between(6, 30), () => Start(node, copy));
        for (int starts = 0; starts < 2; starts++)
        {
            if (Start(node, copy).Storage.Recovery != RecoveryReason.Superseded)
                throw new ViolationException($"IDN {node.Id} would count with the log of an earlier life of its directory");
        }
    }

    /// <summary>Checks that the segments alone identify the log's owner, and that the copy of the vote alone does too (Z8).</summary>
    private void CheckForeignLog(SimulatedNode node, SimulatedDisk copy)
    {
        bool losesCopy = _random.Chance(0.5);
        foreach (string file in copy.Shown().Where(file => losesCopy ? file == VoteCopy.File : IsSegment(file))) CorruptedStartups.Lose(copy, file);
        Assert.Equal(node.Identity, WriteAheadLog.OwnerOf(copy));
        Assert.Throws<ForeignStorageException>(() => Start(node, copy, node.LogOptionsForCopy() with { Owner = new NodeIdentity(~node.Identity.Value) }));
    }

    private static bool IsSegment(string name) => SegmentName.TryParse(name, out _) || SegmentName.TryParseTemporary(name, out _);

    private static DirectoryLife BeginIncarnation(SimulatedNode node, SimulatedDisk copy) =>
        DirectoryIdentity.Begin(copy, new DirectoryOwner(Cluster, node.Id), WriteAheadLog.IsIn(copy), () => node.Identity.Value, nonce: 1);

    /// <summary>
    /// Reads the copy as a starting node does. The disk is full while the identity file is updated, because that update must need no free space.
    /// </summary>
    private NodeRecovery Start(SimulatedNode node, SimulatedDisk copy, WriteAheadLogOptions? options = null)
    {
        copy.CapacityBytes = 0;
        DirectoryLife incarnation = BeginIncarnation(node, copy);
        copy.CapacityBytes = long.MaxValue;
        if (incarnation.Directory != node.Identity || incarnation.InLog == 0)
            throw new ViolationException($"IDN {node.Id} would start as {incarnation}, on {node.Identity}");
        var log =
            new WriteAheadLog(copy, (options ?? node.LogOptionsForCopy()) with { Incarnation = incarnation.Incarnation.Starts, LifeKnown = incarnation.InLog });
        var pages = new SimulatedPages(node.Id, copy, new PageOptions { Fill = plan.TreeFill }, hit: []);
        var snapshots = new PagedSnapshots(new SnapshotFiles(copy), pages.Files, pages.Store);
        NodeRecovery found = NodeRecovery.Read(log, snapshots, new OnceOnlyStore(node.Id, plan.TreeFill, pages), plan.Node.Sessions);
        found.Restore?.Dispose();
        DirectoryIdentity.OnLogOpened(copy);
        return found;
    }
}
