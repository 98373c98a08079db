using DEngine.Core.Log;
using DEngine.Protocol.Primitives;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Oracle;

/// <summary>The contents of the file that holds a copy of the term and vote, parsed according to docs/internals/wal-format.md.</summary>
/// <param name="Vote">Term and vote.</param>
/// <param name="Standing">The on-disk code for what, if anything, the log is missing.</param>
/// <param name="Reach">The address before which the log is durable.</param>
/// <param name="Owner">The directory's identity.</param>
/// <param name="IncarnationNumber">The directory's incarnation number.</param>
/// <param name="Committed">The commit index, or 0 if it is unknown.</param>
internal readonly record struct VoteCopy(HardState Vote, byte Standing, long Reach, ulong Owner, uint IncarnationNumber, long Committed)
{
    public const string File = "hard-state";
    public const byte Intact = 1, MayBeRepaired = 2, Incomplete = 3, IntactInMemory = 4, MayBeRepairedInMemory = 5;

    private const int PlaceBytes = 512, HalfBytes = 256, CommonBytes = 56;

    public bool IsMarkedIntact => Standing is Intact or IntactInMemory;

    /// <summary>Reads the newer of the file's two slots. Returns null if the file is missing or corrupted, or if a write to it was torn.</summary>
    public static VoteCopy? Read(SimulatedDisk disk)
    {
        Span<byte> bytes = stackalloc byte[2 * PlaceBytes];
        if (disk.Peek(File, 0, bytes) < bytes.Length || disk.FlipsOf(File).Count > 0) return null;
        if (!IsIntact(bytes) || !IsIntact(bytes[PlaceBytes..])) return null;
        ReadOnlySpan<byte> stored = bytes[(I64(bytes, 8) > I64(bytes, PlaceBytes + 8) ? HalfBytes : PlaceBytes + HalfBytes)..];
        var vote = new HardState(I64(stored, 16), new NodeId(U32(stored, 24)));
        return new VoteCopy(vote, stored[28], I64(stored, 32), (ulong)I64(stored, 40), U32(stored, 48), I64(stored, CommonBytes));
    }

    private static bool IsIntact(ReadOnlySpan<byte> place)
    {
        ReadOnlySpan<byte> second = place[HalfBytes..];
        if (I64(place, 0) == 0 || !place[..CommonBytes].SequenceEqual(second[..CommonBytes])) return false;
        return U32(second, CommonBytes + 8) == (I64(second, CommonBytes) == 0 ? 0 : Crc32C.Compute(second[..(CommonBytes + 8)]));
    }

    private static long I64(ReadOnlySpan<byte> bytes, int at) => BitConverter.ToInt64(bytes[at..]);

    private static uint U32(ReadOnlySpan<byte> bytes, int at) => BitConverter.ToUInt32(bytes[at..]);
}
