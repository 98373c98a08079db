using System.Numerics;
using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>What the writer of a log knew at some moment.</summary>
/// <param name="Entries">The log.</param>
/// <param name="Next">What a header would say of the next index.</param>
/// <param name="RestsBefore">Entries before this index have been given up for a snapshot.</param>
/// <param name="Vote">Term and vote.</param>
/// <param name="Life">How the node lived.</param>
internal sealed record WriterState(Entry[] Entries, long Next, long RestsBefore, HardState Vote, LogIncarnation Life);

/// <summary>A header or a record of a drawn log: as it was written, and as the disk shows it.</summary>
internal sealed class LogPart(long address, byte[] written, WriterState after)
{
    public long Address => address;

    public long Sequence => address >> 32;

    public int Offset => (int)address;

    public int Length => Written.Length;

    public WriterState After => after;

    public byte[] Written { get; private set; } = written;

    /// <summary>Shorter where the file is cut short.</summary>
    public byte[] Shown { get; private set; } = written;

    public int WrongBits { get; private set; }

    /// <summary>Of a header: its file ends with the last record.</summary>
    public bool IsFull { get; set; }

    public bool IsHeader => Offset == 0;

    public RecordKind Kind => IsHeader ? 0 : (RecordKind)Written[12];

    public bool HoldsEntry => Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Fill;

    public long Index => Number(16);

    public long Term => Number(24);

    public long SyncedThrough => Number(32);

    public uint Previous => (uint)Number(IsHeader ? 44 : 4);

    /// <summary>What the record behind it is chained to.</summary>
    public uint Chain => IsHeader ? Previous : (uint)Number(Kind == RecordKind.Lost ? 24 : 0);

    public bool IsRecycled => (Written[56] & 1) != 0;

    public long GuessedAt => Number(80);

    public void Rewrite(byte[] bytes) => Shown = Written = bytes;

    /// <summary>Damage of several bits is made an even number of them: CRC-32C never takes that for one flipped bit.</summary>
    public void Show(byte[] bytes)
    {
        (Shown, WrongBits) = (bytes, bytes.Length < Length ? 2 : 0);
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
