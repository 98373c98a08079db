using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>Tests the cost of reading snapshots for peers: the duration of one step, and the disk space held by open files.</summary>
public sealed class SentSnapshotTests : IDiskFaults, IDisposable
{
    private const int Portion = 1000;
    private const int Length = 100;

    private readonly SimulatedDisk _disk;
    private readonly SnapshotFiles _files;
    private readonly SnapshotWork _work;
    private readonly SnapshotId _older;
    private readonly SnapshotId _newer;
    private long _bytesRead;
    private long _unreadableAt = -1;
    private int _openAtRename;

    public SentSnapshotTests()
    {
        _disk = new SimulatedDisk(this);
        _files = new SnapshotFiles(_disk) { PortionBytes = Portion };
        _older = Save(10);
        _newer = Save(20);
        _work = new SnapshotWork(_files, 2, new SnapshotHarness().BeginRestore);
    }

    DiskFault IDiskFaults.Before(in DiskOperation operation)
    {
        if (operation.Kind == DiskOperationKind.Rename) _openAtRename = _disk.OpenFiles;
        if (operation.Kind != DiskOperationKind.Read) return DiskFault.None;
        _bytesRead += operation.Length;
        return _unreadableAt >= operation.Offset && _unreadableAt < operation.Offset + operation.Length ? new DiskFault(DiskFaultKind.IoError) : DiskFault.None;
    }

    public void Dispose()
    {
        _files.Dispose();
        _disk.Dispose();
    }

    /// <summary>A leader that gets no result from a read for an election timeout assumes that its disk hangs.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_bytes_before_a_resumed_transfer_are_checked_in_portions_and_each_is_reported_to_the_node(bool wasOpen)
    {
        if (wasOpen) Read(2, _newer, 0, (int)_newer.Bytes);
        Read(2, _newer, 0, 0);
        long offset = _newer.Bytes - Length;
        _work.Add(new SnapshotRequest.Read(new NodeId(2), 1, _newer, offset, Length));
        SnapshotResult? result = null;
        long total = 0;
        while (_work.HasWork)
        {
            _bytesRead = 0;
            result = _work.Step();
            Assert.NotNull(result);
            Assert.InRange(_bytesRead, 1, 2 * Portion);
            total += _bytesRead;
        }

        Assert.InRange(total, _newer.Bytes, 2 * _newer.Bytes);
        Assert.Equal(_disk.Peek(SnapshotName.Of(_newer.Last))[(int)offset..], Assert.IsType<SnapshotResult.BytesRead>(result).Bytes.Span.ToArray());
    }

    [Fact]
    public void Corruption_in_any_portion_before_a_resumed_transfer_is_detected()
    {
        Read(2, _newer, 0, (int)_newer.Bytes);
        _disk.FlipBit(SnapshotName.Of(_newer.Last), _newer.Bytes / 2, 0);
        Read(2, _newer, 0, 0);
        Assert.IsType<SnapshotResult.Damaged>(Read(2, _newer, _newer.Bytes - Length, Length));
    }

    [Fact]
    public void Alternating_reads_of_two_snapshots_for_two_peers_do_not_restart_the_checks()
    {
        for (long offset = 0; offset + Portion <= _newer.Bytes; offset += Portion)
        {
            Assert.Equal(Portion, Assert.IsType<SnapshotResult.BytesRead>(Read(2, _older, offset, Portion)).Bytes.Length);
            Assert.Equal(Portion, Assert.IsType<SnapshotResult.BytesRead>(Read(3, _newer, offset, Portion)).Bytes.Length);
        }

        Assert.InRange(_bytesRead, 1, 3 * (_older.Bytes + _newer.Bytes));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Deleting_a_snapshot_that_was_being_read_frees_its_space(bool isSent, bool isForSpace)
    {
        if (isSent) Read(2, _older, 0, Length);
        else _files.Scrub(Length);
        if (isForSpace) _files.MakeRoom();
        else _files.Remove(_older);
        Assert.Equal(_newer.Bytes, _disk.UsedBytes);
        Assert.Equal(0, Assert.IsType<SnapshotResult.BytesRead>(Read(2, _older, Length, Length)).Bytes.Length);
    }

    /// <summary>Windows does not allow renaming over an open file.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_snapshot_that_was_being_read_is_closed_before_another_takes_its_name(bool isSent)
    {
        if (isSent) Read(2, _older, 0, Length);
        else _files.Scrub(Length);
        Save(_older.Last.Index);
        Assert.Equal(1, _openAtRename);
    }

    /// <summary>Otherwise the scrub would look for the file by its old name, and the node would stop as if its device had failed.</summary>
    [Fact]
    public void The_scrub_skips_a_snapshot_that_a_transfer_has_found_corrupted()
    {
        _files.Scrub(Length);
        _disk.FlipBit(SnapshotName.Of(_older.Last), Portion, 0);
        Assert.IsType<SnapshotResult.Damaged>(Read(2, _older, 0, 2 * Portion));
        Assert.Empty(_files.Scrub(int.MaxValue).Damage);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public void A_header_or_an_end_that_cannot_be_read_is_not_sent_and_the_snapshot_can_be_replaced(bool isHeader, bool wasOpen)
    {
        if (wasOpen) Read(2, _newer, 0, Length);
        _unreadableAt = isHeader ? 0 : _newer.Bytes - 1;
        Assert.IsType<SnapshotResult.Damaged>(Read(2, _newer, 0, Length));
        Assert.Equal(30, Save(30).Last.Index);
    }

    private SnapshotId Save(long index)
    {
        _files.BeginWrite(new LogPosition(1, index));
        for (int i = 0; i < 200; i++) _files.Write(SnapshotSection.State, [.. Enumerable.Repeat((byte)i, 88)]);
        return _files.FinishWrite();
    }

    private SnapshotResult? Read(uint peer, SnapshotId snapshot, long offset, int length)
    {
        _work.Add(new SnapshotRequest.Read(new NodeId(peer), 1, snapshot, offset, length));
        SnapshotResult? result = null;
        while (_work.HasWork) result = _work.Step();
        return result;
    }
}
