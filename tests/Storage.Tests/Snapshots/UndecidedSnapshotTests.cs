using System.Buffers;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>
/// A snapshot has arrived completely, but the node may still reject it. Until it is installed, the log depends on the node's own (K2, Y4, W1).
/// </summary>
public sealed class UndecidedSnapshotTests : IDisposable
{
    private readonly SimulatedDisk _disk = new();
    private readonly SnapshotFiles _files;
    private readonly SnapshotWork _work;
    private readonly SnapshotId _older;
    private readonly SnapshotId _own;

    public UndecidedSnapshotTests()
    {
        _files = new SnapshotFiles(_disk);
        var state = new SnapshotHarness();
        _older = state.ApplyThrough(5).Save(_files);
        _own = state.ApplyThrough(10).Save(_files);
        _work = new SnapshotWork(_files, 2, state.BeginRestore);
    }

    public void Dispose()
    {
        _files.Dispose();
        _disk.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_number_of_retained_snapshots_is_the_same_whether_a_received_one_is_installed_or_not(bool isTaken)
    {
        SnapshotId sent = Receive();
        Decide(sent, isTaken);
        Assert.Equal([SnapshotName.Of((isTaken ? _own : _older).Last), SnapshotName.Of((isTaken ? sent : _own).Last)], _disk.Shown());
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_corrupted_own_snapshot_is_reported_and_is_set_aside_only_when_the_received_one_is_installed(bool isFoundBefore, bool isTaken)
    {
        _disk.FlipBit(SnapshotName.Of(_own.Last), 50, 1);
        List<SnapshotId> reported = isFoundBefore ? Scrub() : [];
        SnapshotId sent = Receive();
        reported.AddRange(Scrub());
        Assert.Equal([_own], reported);
        Decide(sent, isTaken);
        Assert.Equal((!isTaken, isTaken), (_disk.Exists(SnapshotName.Of(_own.Last)), _disk.Exists(SnapshotName.Corrupted(_own.Last))));
    }

    [Fact]
    public void A_corrupted_snapshot_that_cannot_be_renamed_on_a_full_disk_stays_and_causes_no_failure()
    {
        _disk.FlipBit(SnapshotName.Of(_own.Last), 50, 1);
        Assert.Equal([_own], Scrub());
        SnapshotId sent = Receive();
        _disk.Faults = new NoSpaceForNames();
        Decide(sent, isTaken: true);
        Assert.True(_disk.Exists(SnapshotName.Of(_own.Last)));
        Assert.Empty(Scrub());
    }

    /// <summary>
    /// The node rejects the received snapshot, commits the same entries under another leader, and saves its own snapshot at that position. The save
    /// runs before the removal of the rejected snapshot, because the removal is queued after other requests.
    /// </summary>
    [Fact]
    public void Removing_a_rejected_snapshot_spares_the_own_snapshot_at_the_same_position()
    {
        SnapshotId sent = Receive();
        for (int i = 0; i < 100; i++) _work.Add(new SnapshotRequest.Read(new NodeId(2), 1, _own, 0, 0));
        _work.Add(new SnapshotRequest.Remove(sent));
        Do(new SaveRequest(new SnapshotHarness().ApplyThrough(20).Applier.Capture()));
        Assert.True(_disk.Exists(SnapshotName.Of(sent.Last)));
    }

    [Fact]
    public void Removing_a_rejected_snapshot_spares_a_later_one_at_the_same_position()
    {
        var first = Assert.IsType<SnapshotResult.Received>(Do(WithoutData() with { MayLackData = true }));
        first.Restore.Dispose();
        SnapshotId later = Receive();
        Decide(first.Snapshot, isTaken: false);
        Decide(later, isTaken: true);
        Assert.True(_disk.Exists(SnapshotName.Of(later.Last)));
    }

    /// <summary>
    /// The last chunk of a snapshot without data, which is meant for a witness, is queued before the node's decision on the first snapshot. If it
    /// replaced that file, the node would install the first snapshot, then reject the second, and so remove the only file.
    /// </summary>
    [Fact]
    public void A_snapshot_without_data_does_not_replace_a_received_one_of_the_same_position()
    {
        SnapshotId sent = Receive();
        byte[] received = _disk.Peek(SnapshotName.Of(sent.Last));
        SnapshotRequest.Store store = WithoutData() with { MayLackData = true };
        SnapshotResult? result = Do(store);
        Assert.Equal(received, _disk.Peek(SnapshotName.Of(sent.Last)));
        Assert.Equal(new SnapshotResult.Stored(store.Snapshot, 0), result);
    }

    /// <summary>The node had agreed to be a witness when the last chunk arrived, and its save has overtaken that chunk.</summary>
    [Fact]
    public void A_snapshot_without_data_does_not_replace_the_own_one_of_the_same_position()
    {
        var saved = Assert.IsType<SnapshotResult.Saved>(Do(new SaveRequest(new SnapshotHarness().ApplyThrough(20).Applier.Capture())));
        string name = SnapshotName.Of(saved.Snapshot.Last);
        byte[] own = _disk.Peek(name);
        SnapshotRequest.Store store = WithoutData() with { MayLackData = true };
        SnapshotResult? result = Do(store);
        Assert.Equal(own, _disk.Peek(name));
        Assert.Equal(new SnapshotResult.Stored(store.Snapshot, 0), result);
        Assert.Equal([SnapshotName.Of(_own.Last), name], _disk.Shown());
    }

    /// <summary>Startup uses the newest snapshot that has its final name, which would turn the node into a witness.</summary>
    [Fact]
    public void A_snapshot_without_data_is_not_stored_on_a_node_that_has_not_agreed_to_be_a_witness()
    {
        IReadOnlyList<string> before = _disk.Shown();
        SnapshotResult? result = Do(WithoutData());
        Assert.Equal(before, _disk.Shown());
        Assert.IsType<SnapshotResult.NotAgreed>(result);

        using SnapshotRestore restore = Assert.IsType<SnapshotResult.Received>(Do(WithoutData() with { MayLackData = true })).Restore;
        Assert.True(restore.LacksData);
    }

    private static SnapshotRequest.Store WithoutData()
    {
        var bytes = new ArrayBufferWriter<byte>();
        var encoder = new SnapshotEncoder(new LogPosition(1, 20), FeatureLevel.First);
        encoder.Begin(bytes);
        encoder.Write(bytes, SnapshotSection.Omitted, []);
        encoder.End(bytes);
        return new SnapshotRequest.Store(encoder.Id, 0, SnapshotBytes.CopyOf(bytes.WrittenSpan));
    }

    private SnapshotId Receive()
    {
        using var leaders = new SimulatedDisk();
        using var sender = new SnapshotFiles(leaders);
        SnapshotId sent = new SnapshotHarness().ApplyThrough(20).Save(sender);
        var store = new SnapshotRequest.Store(sent, 0, SnapshotBytes.CopyOf(leaders.Peek(SnapshotName.Of(sent.Last))));
        Assert.IsType<SnapshotResult.Received>(Do(store)).Restore.Dispose();
        return sent;
    }

    private void Decide(SnapshotId sent, bool isTaken) => Do(isTaken ? new SnapshotRequest.Keep(sent) : new SnapshotRequest.Remove(sent));

    /// <summary>Runs one scrub pass, and returns the snapshots that it reports to the node as corrupted.</summary>
    private List<SnapshotId> Scrub()
    {
        List<SnapshotId> reported = [];
        for (ScrubStep step = _files.Scrub(300); !step.EndsPass; step = _files.Scrub(300))
        {
            if (!step.DamagedSnapshot.IsNone) reported.Add(step.DamagedSnapshot);
        }

        return reported;
    }

    private SnapshotResult? Do(SnapshotRequest request)
    {
        _work.Add(request);
        SnapshotResult? result = null;
        while (_work.HasWork) result = _work.Step() ?? result;
        return result;
    }

    private sealed class NoSpaceForNames : IDiskFaults
    {
        public DiskFault Before(in DiskOperation operation) => operation.Kind == DiskOperationKind.Rename ? new DiskFault(DiskFaultKind.Full) : DiskFault.None;
    }
}
