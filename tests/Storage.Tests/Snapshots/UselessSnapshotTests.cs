using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>A leader has sent an intact snapshot that this release cannot use, because it has a newer feature level.</summary>
public sealed class UselessSnapshotTests
{
    private static readonly FeatureLevel Newer = new(7, 3);

    /// <summary>The feature level is stored both in the header and in the membership.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_snapshot_of_a_newer_feature_level_is_rejected_with_the_reason_and_leaves_no_files(bool isInHeader)
    {
        var sent = new ArrayBufferWriter<byte>();
        var encoder = new SnapshotEncoder(new LogPosition(3, 100), isInHeader ? Newer : FeatureLevel.First);
        encoder.Begin(sent);
        var members = new Membership([new Member(new NodeId(1), MembershipRole.Voter)], level: Newer);
        encoder.Write(sent, SnapshotSection.Membership, MembershipFormat.Write(members));
        encoder.End(sent);

        // The process ends halfway, so the next one finds a partial file that it cannot read either.
        using var disk = new SimulatedDisk();
        Assert.Null(Receive(disk, encoder.Id, sent.WrittenSpan[..50]).Problem);
        SnapshotResult.Stored rejected = Receive(disk, encoder.Id, sent.WrittenSpan);
        Assert.Equal(0, rejected.NextOffset);
        Assert.Contains("Install DEngine 7.3 or later", rejected.Problem, StringComparison.Ordinal);
        Assert.Empty(disk.Shown());
    }

    /// <summary>Sends the bytes that the receiver reports as missing.</summary>
    private static SnapshotResult.Stored Receive(SimulatedDisk disk, SnapshotId id, ReadOnlySpan<byte> bytes)
    {
        using var files = new SnapshotFiles(disk);
        files.Open();
        var work = new SnapshotWork(files, 2, new SnapshotHarness().BeginRestore);
        var asked = (SnapshotResult.Stored)Do(work, new SnapshotRequest.Store(id, 0, SnapshotBytes.CopyOf([])))!;
        int from = (int)asked.NextOffset;
        return Assert.IsType<SnapshotResult.Stored>(Do(work, new SnapshotRequest.Store(id, from, SnapshotBytes.CopyOf(bytes[from..]))));
    }

    private static SnapshotResult? Do(SnapshotWork work, SnapshotRequest request)
    {
        work.Add(request);
        SnapshotResult? result = null;
        while (work.HasWork) result = work.Step() ?? result;
        return result;
    }
}
