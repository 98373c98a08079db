using System.Buffers.Binary;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Migration;

namespace DEngine.Storage.Faster.Migration;

/// <summary>Reads a FASTER log of release 0.1.0-preview. Its commit file and pages have the current format, but its records have no stamp.</summary>
/// <param name="disk">The directory.</param>
/// <param name="options">The options of the new log.</param>
internal sealed class OldFasterLog(IDisk disk, FasterLogOptions options) : IOldLog
{
    private const int HeaderBytes = 28;

    public ILogStorage CreateSuccessor(IDisk target, NodeIdentity owner) => new FasterLogStorage(target, options with { Owner = owner });

    public OldLogEnd Read(Action<OldChange> onChange)
    {
        try
        {
            using CommitFile commits = CommitFile.Open(disk);
            FasterCommit commit = commits.Newest;
            ReadRecords(commit, onChange);
            return new OldLogEnd(commit.HardState, commit.Recovery, commit.Extent.First);
        }
        catch (Exception unreadable) when (unreadable is FileNotFoundException or StorageDamagedException)
        {
            throw new InvalidDataException($"a file of the FASTER log is missing, or {CommitFile.Name} cannot be read", unreadable);
        }
    }

    /// <summary>A record is <c>[u32 CRC-32C][u8 kind][u8 entry kind][u16 0][i32 payload bytes][i64 index][i64 term]</c> and a part of the payload.</summary>
    private void ReadRecords(FasterCommit commit, Action<OldChange> onChange)
    {
        using var pages = new FasterLogPages(disk, "faster-log.", commit);
        uint chain = commit.ChainBefore;
        OldChange change = default;
        byte[] payload = [];
        int missing = 0;
        while (pages.TryRead(out ReadOnlySpan<byte> record))
        {
            if (record.Length < HeaderBytes || Crc32C.Compute(record[sizeof(uint)..], chain) != BinaryPrimitives.ReadUInt32LittleEndian(record)) break;
            chain = BinaryPrimitives.ReadUInt32LittleEndian(record);
            var kind = (FasterRecordKind)record[4];
            if (kind != FasterRecordKind.Continuation)
            {
                payload = new byte[missing = BinaryPrimitives.ReadInt32LittleEndian(record[8..])];
                var position = new LogPosition(BinaryPrimitives.ReadInt64LittleEndian(record[20..]), BinaryPrimitives.ReadInt64LittleEndian(record[12..]));
                Entry? entry = kind == FasterRecordKind.Truncate ? null : new Entry(position, (EntryKind)record[5], payload);
                change = new OldChange(kind == FasterRecordKind.Restart ? 1 : position.Index, entry);
            }

            record[HeaderBytes..].CopyTo(payload.AsSpan(payload.Length - missing));
            missing -= record.Length - HeaderBytes;
            if (missing == 0) onChange(change);
        }

        if (missing > 0 || chain != commit.Chain) throw new InvalidDataException($"the FASTER log is corrupted at address {pages.Address}");
    }
}
