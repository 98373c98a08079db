using DEngine.Core.Nodes;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Simulation.World;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Contents;

/// <summary>Holds the count of each <see cref="Quantity"/> for one run.</summary>
internal sealed class RunCoverage
{
    private readonly long[] _counts = new long[Enum.GetValues<Quantity>().Length];
    private bool _isSettled;

    public long this[Quantity quantity] => _counts[(int)quantity];

    /// <summary>
    /// Stops most counting, because what the checkers do at the end of every run happens without faults. Accepted data losses are among the exceptions, because
    /// a loss is often accepted only at that stage.
    /// </summary>
    public void OnSettled(SimulatedWorld world)
    {
        _isSettled = true;
        string[] members = [.. world.Checker.CommittedMemberships.Select(committed => committed.ToString())];
        RecordMax(Quantity.MemberChanges, members.Zip(members.Skip(1)).Count(step => step.First != step.Second));
    }

    public void Add(Quantity quantity)
    {
        if (!_isSettled
            || quantity is Quantity.AcceptedLosses or Quantity.Abandonments or Quantity.FrozenFollowers or Quantity.RestoredPoints or Quantity.ArchiveGaps
            or Quantity.StatesKeptAsPages or Quantity.RefusedRestores or Quantity.HardshipFaults)
        {
            _counts[(int)quantity]++;
        }
    }

    public void RecordMax(Quantity quantity, long value) => _counts[(int)quantity] = Math.Max(this[quantity], value);

    public void OnSaved(SimulatedDisk disk, SnapshotId snapshot)
    {
        Add(Quantity.Snapshots);
        RecordMax(Quantity.SnapshotBytes, snapshot.Bytes);
        IReadOnlyList<string> names = disk.Shown();
        RecordMax(Quantity.KeptSnapshots, names.Count(name => SnapshotName.TryParse(name, out _)));
        RecordMax(Quantity.SpareSegments, names.Count(name => name.EndsWith(".old", StringComparison.Ordinal)));
        if (!names.Contains(SnapshotName.Of(snapshot.Last))) return;
        int pieces = 0;
        var chunks = new SnapshotVerifier((in chunk, _) => pieces += chunk.Section == SnapshotSection.Sessions ? 1 : 0);
        chunks.Add(disk.Peek(SnapshotName.Of(snapshot.Last)));
        RecordMax(Quantity.SessionPieces, pieces);
    }

    public void OnCheckpoint(RowStore rows)
    {
        Add(Quantity.Checkpoints);
        RecordMax(Quantity.CleanedSlabBytes, rows.RetiredBytes);
    }

    public void OnStoreJob(StoreJob job)
    {
        if (job is ValueFetch) Add(Quantity.ValueFetches);
        if (job is VersionRead { Found: not null }) Add(Quantity.DonatedValues);
        if (job is BacklogRead { Entries: not null }) Add(Quantity.BacklogReads);
        if (job is StateOffer { Id.IsNone: false }) Add(Quantity.OfferedStates);
    }

    /// <summary>Updates the counts after a node has processed a frame.</summary>
    /// <param name="node">The node that processed the frame.</param>
    /// <param name="options">The node's options.</param>
    /// <param name="compared">The node's confirmed digest index before the frame.</param>
    /// <param name="confirmed">The node's confirmed round before the frame.</param>
    public void OnFrameProcessed(Node node, NodeOptions options, long compared, long confirmed)
    {
        if (!node.Raft.IsLeader) return;
        (long index, long round) = (node.ConfirmedDigestIndex, node.Raft.ConfirmedRound);
        if (index > compared && index % options.DigestSpacing == 0 && index <= node.AppliedIndex - options.DigestSpacing) Add(Quantity.OldDigests);
        if (round > confirmed && node.Raft.Round - round >= options.Raft.RoundsRemembered) Add(Quantity.OldRounds);
    }

    /// <summary>Adds the quantities that can be read from the world after the run has ended.</summary>
    public RunCoverage Finish(SimulatedWorld world)
    {
        RecordMax(Quantity.Nodes, world.Nodes.Length);
        RecordMax(Quantity.Entries, world.States.LastIndex);
        RecordMax(Quantity.Elections, world.Checker.Elections);
        RecordMax(Quantity.RaisedVersions, world.Machine?.Version > 1 ? 1 : 0);
        RecordMax(Quantity.JsonCommands, world.Machine?.JsonCommands ?? 0);
        RecordMax(Quantity.FiredTimers, world.Machine?.Fires ?? 0);
        RecordMax(Quantity.WrongStates, world.Divergence.WrongCount);
        for (long index = 1; index <= world.States.LastIndex; index++)
        {
            RecordMax(Quantity.Keys, world.States.At(index).Records.Count);
            RecordMax(Quantity.EntryBytes, world.States.EntryAt(index).Payload.Length);
        }

        foreach (string name in world.Nodes.ToArray().SelectMany(node => node.Disk.Shown()))
        {
            if (SegmentName.TryParse(name, out long sequence)) RecordMax(Quantity.Segments, sequence);
        }

        return this;
    }
}
