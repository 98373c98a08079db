using System.Runtime.CompilerServices;
using DEngine.Core.Log;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>Checks the encoders and readers of the log's files against docs/internals/wal-format.md, with random values.</summary>
internal static class FormatProperty
{
    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        int keptBytesMax = 8 * dice.Between(256, 1024);
        Records(dice, new RecordBuffer(keptBytesMax), keptBytesMax);
        Header(dice);
        Reader(dice);
        Names(dice);
        for (int i = 0; i < 8; i++) CheckIncarnations(dice);
    }

    /// <summary>The buffer is reused, so it has old bytes. It is kept while it is large enough and does not exceed the retained size.</summary>
    public static void Records(TestDice dice, RecordBuffer buffer, int keptBytesMax)
    {
        for (int write = 0; write < 6; write++)
        {
            long address = ((long)dice.Between(1, int.MaxValue) << 32) + (8L * dice.Between(64, 1 << 20));
            (long sequence, long synced, uint chain, int capacity) = (address >> 32, address - (8 * dice.Below(64)), (uint)dice.Bits(), buffer.Capacity);
            int bytes = dice.OneOf(256, capacity, keptBytesMax, keptBytesMax + 8, dice.Between(256, 2 * keptBytesMax));
            buffer.Begin(LogAddress.Unpack(address), chain, LogAddress.Unpack(synced), bytes);
            Holds(buffer.Capacity >= bytes && (bytes > keptBytesMax || buffer.Capacity <= keptBytesMax));
            Holds(buffer.Capacity == capacity || bytes > capacity || (capacity > keptBytesMax && bytes <= keptBytesMax));
            for (int count = dice.Between(1, 3); count > 0; count--)
            {
                (var kind, int at) = ((RecordKind)dice.Between(1, 8), buffer.Length);
                Entry entry = LogBytes.ControlContent(dice.Bits(), dice.Bits());
                if (dice.Chance(0.7)) entry = new Entry(entry.Position, EntryKind.Command, dice.Bytes(dice.Below(30)), new EntryStamp((ulong)dice.Bits()));
                if (entry.Kind == 0) buffer.Append(kind, entry.Index, entry.Term);
                else buffer.Append(kind, entry);
                byte[] documented = LogBytes.Record(address + at, chain, synced, kind, entry);
                chain = BitConverter.ToUInt32(documented);
                Holds(buffer.Bytes[at..].SequenceEqual(documented) && buffer.Chain == chain);
                Holds(RecordHeader.TryRead(documented, sequence, out RecordHeader read) && read.ToEntry([]).Position == entry.Position);
                Holds(!RecordHeader.TryRead(documented, sequence + dice.Between(1, ushort.MaxValue), out _));
            }
        }
    }

    private static void Header(TestDice dice)
    {
        var header = new SegmentHeader(
            dice.Bits(), dice.Bits(), new HardState(dice.Bits(), new NodeId((uint)dice.Bits())), (uint)dice.Bits(), dice.Bits(),
            new LogIncarnation(dice.Bits(), (RecoveryReason)dice.Below(4)), dice.Chance(0.5), new NodeIdentity((ulong)dice.Bits()), dice.OneOf(0, dice.Bits()));
        byte[] bytes = dice.Bytes(LogBytes.SectorBytes);
        header.Write(bytes);
        Holds(bytes.AsSpan().SequenceEqual(LogBytes.Header(header)));
        Holds(SegmentHeader.TryRead(bytes, out SegmentHeader read) && read == header);
        byte[] cut = bytes[..dice.OneOf(dice.Below(16), dice.Below(bytes.Length), bytes.Length - 1)];
        Holds(!SegmentHeader.TryRead(cut, out _) && !SegmentHeader.TryRepair(cut, out _, out _));
        int bit = dice.OneOf(32 * dice.Below(4), dice.Below(8 * bytes.Length));
        LogBytes.Flip(bytes, bit);
        Holds(!SegmentHeader.TryRead(bytes, out _) && SegmentHeader.TryRepair(bytes, out read, out int at) && read == header && at == bit / 8);
    }

    /// <summary>
    /// A reader returns the file's bytes in any order. It never rereads bytes that it has just returned, and reads a file in few calls.
    /// </summary>
    private static void Reader(TestDice dice)
    {
        using var disk = new SimulatedDisk();
        using IDiskFile file = disk.Create(SegmentName.Of(1));
        byte[] bytes = dice.Bytes(dice.Between(64, 1024));
        file.Write(0, bytes);
        int aheadBytesMax = 32 << dice.Below(4);
        var reader = new SegmentReader(file, aheadBytesMax);
        long before = disk.OperationCount;
        for (int offset = 0; offset < bytes.Length; offset += 8) reader.Read(offset, Math.Min(8, bytes.Length - offset));
        Holds(disk.OperationCount - before <= 6 + (bytes.Length / aheadBytesMax));
        for (int i = 0; i < 8; i++)
        {
            (int offset, int count) = (dice.Below(bytes.Length), dice.Between(1, 2 * aheadBytesMax));
            int there = Math.Min(count, bytes.Length - offset);
            Holds(reader.Read(offset, count).SequenceEqual(bytes.AsSpan(offset, there)));
            before = disk.OperationCount;
            Holds(reader.Read(offset, there).SequenceEqual(bytes.AsSpan(offset, there)) && disk.OperationCount == before);
        }
    }

    private static void Names(TestDice dice)
    {
        (long sequence, string suffix) = (dice.Between(1, int.MaxValue), dice.OneOf("log", "new", "old", "again", "bak"));
        string name = $"wal-{sequence:x16}.{suffix}";
        Holds(SegmentName.TryParse(name, out long parsed) ? suffix == "log" && parsed == sequence : suffix != "log");
        Holds(SegmentName.TryParseTemporary(name, out parsed) ? suffix == "again" && parsed == sequence : suffix != "again");
        Holds(SegmentName.IsLeftover(name) == (suffix is "new" or "old" or "again"));
    }

    /// <summary>The later of two votes wins, and so does the most severe recovery reason.</summary>
    private static void CheckIncarnations(TestDice dice)
    {
        HardState one = new(dice.Below(3), new NodeId((uint)dice.Below(3))), other = new(dice.Below(3), new NodeId((uint)dice.Below(3)));
        Holds(one.IsOlderThan(other) == (2 * one.Term) + Math.Sign((int)one.VotedFor.Value) < (2 * other.Term) + Math.Sign((int)other.VotedFor.Value));

        var incarnation = new LogIncarnation(dice.Below(3), (RecoveryReason)dice.Below(4));
        var options = new WriteAheadLogOptions { BootId = dice.Between(1, 2), AcknowledgesUnsynced = dice.Chance(0.5) };
        (bool isCorrupted, bool hasFailed) = (dice.Chance(0.3), dice.Chance(0.5));
        bool isCacheKept = incarnation.BootId == options.BootId && !hasFailed;
        RecoveryReason cause = isCorrupted ? RecoveryReason.Damaged
            : incarnation.BootId == 0 || isCacheKept ? RecoveryReason.None : RecoveryReason.UnsyncedLost;
        Holds(incarnation.Next(options, isCorrupted, hasFailed).Recovery == (cause > incarnation.Recovery ? cause : incarnation.Recovery));
    }

    private static void Holds(bool condition, [CallerArgumentExpression(nameof(condition))] string text = "", [CallerMemberName] string part = "")
    {
        if (!condition) throw new XunitException($"the format of the log ({part}): it is not true that {text}");
    }
}
