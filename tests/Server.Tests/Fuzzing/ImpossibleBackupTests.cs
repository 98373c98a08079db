using System.Buffers.Binary;
using DEngine.Core.Snapshots;

namespace DEngine.Server.Tests.Fuzzing;

/// <summary>Backups with valid checksums and with numbers that no node writes.</summary>
public sealed class ImpossibleBackupTests
{
    private const int IndexAt = 16, TermAt = 24;

    private readonly byte[] _backup = SnapshotTargets.BackupSamples().First();

    [Theory]
    [InlineData(IndexAt, 0)]
    [InlineData(IndexAt, -1)]
    [InlineData(TermAt, 0)]
    [InlineData(TermAt, -1)]
    public void A_backup_with_an_impossible_log_position_is_rejected(int field, long value)
    {
        BinaryPrimitives.WriteInt64LittleEndian(_backup.AsSpan(field), value);
        Assert.False(SnapshotTargets.RestoreBackup(_backup));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1L << 49)]
    [InlineData(long.MaxValue)]
    public void A_backup_with_an_impossible_time_is_rejected(long milliseconds)
    {
        // The time is the last field of the digest, which is the last chunk before the end marker.
        BinaryPrimitives.WriteInt64LittleEndian(_backup.AsSpan(^(SnapshotFormat.EndBytes + sizeof(long))), milliseconds);
        Assert.False(SnapshotTargets.RestoreBackup(_backup));
    }
}
