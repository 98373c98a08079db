using System.Numerics;
using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>The state of a log's writer at one moment.</summary>
/// <param name="Entries">The log.</param>
/// <param name="Next">The next index, as a header would record it.</param>
/// <param name="RestsBefore">The index before which entries have been dropped for a snapshot.</param>
/// <param name="Vote">Term and vote.</param>
/// <param name="Incarnation">The node's boot ID and recovery reason.</param>
internal sealed record WriterState(Entry[] Entries, long Next, long RestsBefore, HardState Vote, LogIncarnation Incarnation);

/// <summary>A header or a record of a generated log, both as it was written and as it is on the disk.</summary>
internal sealed class LogPart(long address, byte[] written, WriterState after)
{
    public long Address => address;

    public long Sequence => address >> 32;

    public int Offset => (int)address;

    public int Length => Written.Length;

    public WriterState After => after;

    public byte[] Written { get; private set; } = written;

    /// <summary>The bytes on the disk. They are shorter than the written ones if the file is truncated.</summary>
    public byte[] OnDisk { get; private set; } = written;

    public int WrongBits { get; private set; }

    /// <summary>Whether this header's file ends with its last record.</summary>
    public bool IsFull { get; set; }

    public bool IsHeader => Offset == 0;

    public RecordKind Kind => IsHeader ? 0 : (RecordKind)Written[12];

    public bool HoldsEntry => Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Fill;

    public long Index => Number(16);

    public long Term => Number(24);

    public long SyncedThrough => Number(32);

    public uint Previous => (uint)Number(IsHeader ? 44 : 4);

    /// <summary>The checksum to which the next record is chained.</summary>
    public uint Chain => IsHeader ? Previous : (uint)Number(Kind == RecordKind.Lost ? 24 : 0);

    public bool IsRecycled => (Written[56] & 1) != 0;

    public long GuessedAt => Number(80);

    public void Rewrite(byte[] bytes) => OnDisk = Written = bytes;

    /// <summary>Sets the bytes on the disk. Several wrong bits are made an even number, which CRC-32C never mistakes for one flipped bit.</summary>
    public void SetOnDisk(byte[] bytes)
    {
        (OnDisk, WrongBits) = (bytes, bytes.Length < Length ? 2 : 0);
        for (int at = 0; at < bytes.Length; at++) WrongBits += BitOperations.PopCount((uint)(bytes[at] ^ Written[at]));
        if (WrongBits > 1 && WrongBits % 2 == 1) bytes[0] ^= 1;
    }

    public override string ToString()
    {
        string what = IsHeader ? $"header of flags {Written[56]}" : $"{Kind} {Term}:{Index}, synced through {SyncedThrough >> 32}/{(int)SyncedThrough}";
        return $"{Sequence}/{Offset} {what}" + (WrongBits > 0 ? $" with {WrongBits} wrong bits" : "");
    }

    private long Number(int at) => BitConverter.ToInt64(Written, at);
}
