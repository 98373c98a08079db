using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Lets a node be searched without reading its keys, each of which would be a cache miss. It stores the prefix that all keys share, and a head for each key:
/// the next three bytes, and the number of bytes after the prefix (4 for more than three). Heads sort in the same order as their keys. With the prefix
/// <c>key-00</c>, the head of <c>key-0017</c> is 0x31_37_00_02.
/// </summary>
internal struct KeyHeads
{
    private const int HeadBytes = 3;

    /// <summary>The value of an unused slot. It is greater than every head, so that a search needs no count.</summary>
    private const uint Unused = uint.MaxValue;

    /// <summary>A prefix up to this length is stored in the node itself, where it causes no additional cache miss.</summary>
    private const int ShortPrefixBytes = 28;

    private byte[]? _longPrefix;
    private int _prefixLength;
    private ShortPrefix _shortPrefix;
    private Heads _heads;

    public KeyHeads() => ((Span<uint>)_heads).Fill(Unused);

    [UnscopedRef]
    private readonly ReadOnlySpan<byte> Prefix => _longPrefix is null ? _shortPrefix[.._prefixLength] : _longPrefix;

    /// <summary>
    /// Narrows a search among <paramref name="count"/> keys. The keys before <c>Low</c> are less than the given key, and those from <c>High</c> on are greater.
    /// </summary>
    /// <returns>The remaining range. If <c>IsExact</c> is true, the key is at <c>Low</c>.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly (int Low, int High, bool IsExact) Locate(ReadOnlySpan<byte> key, int count)
    {
        if (!HasPrefix(key)) return key.SequenceCompareTo(Prefix) < 0 ? (0, 0, false) : (count, count, false);
        uint head = HeadOf(key);
        ReadOnlySpan<uint> heads = _heads;
        var sought = Vector256.Create(head);
        int low = CountBelow(heads, sought) + CountBelow(heads[8..], sought) + CountBelow(heads[16..], sought) + CountBelow(heads[24..], sought);
        int high = low;
        while (high < count && heads[high] == head) high++;
        return (low, high, high > low && (byte)head <= HeadBytes);
    }

    /// <summary>Clears the heads, and sets the prefix for keys from <paramref name="first"/> to <paramref name="last"/>.</summary>
    public void Reset(ReadOnlySpan<byte> first, ReadOnlySpan<byte> last)
    {
        ReadOnlySpan<byte> prefix = first[..first.CommonPrefixLength(last)];
        if (prefix.TryCopyTo(_shortPrefix)) _longPrefix = null;
        else if (!prefix.SequenceEqual(_longPrefix)) _longPrefix = prefix.ToArray();
        _prefixLength = prefix.Length;
        ((Span<uint>)_heads).Fill(Unused);
    }

    /// <summary>Sets the head at a position. The key must have the shared prefix.</summary>
    public void Set(int position, ReadOnlySpan<byte> key) => _heads[position] = HeadOf(key);

    /// <returns>False if the key does not have the shared prefix, in which case nothing has changed.</returns>
    public bool TryInsert(int position, ReadOnlySpan<byte> key)
    {
        if (!key.StartsWith(Prefix)) return false;
        Span<uint> heads = _heads;
        heads[position..^1].CopyTo(heads[(position + 1)..]);
        Set(position, key);
        return true;
    }

    public void RemoveAt(int position)
    {
        Span<uint> heads = _heads;
        heads[(position + 1)..].CopyTo(heads[position..]);
        heads[^1] = Unused;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int CountBelow(ReadOnlySpan<uint> eightHeads, Vector256<uint> sought) =>
        BitOperations.PopCount(Vector256.LessThan(Vector256.Create(eightHeads), sought).ExtractMostSignificantBits());

    /// <summary>
    /// Returns true if a key has the shared prefix. A short prefix is compared as one number, because a length-dependent comparison would branch differently at
    /// each level of the tree.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private readonly bool HasPrefix(ReadOnlySpan<byte> key) => _prefixLength < sizeof(ulong) && key.Length >= sizeof(ulong)
        ? ((BinaryPrimitives.ReadUInt64LittleEndian(key) ^ BinaryPrimitives.ReadUInt64LittleEndian(_shortPrefix)) & ((1UL << (8 * _prefixLength)) - 1)) == 0
        : key.StartsWith(Prefix);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private readonly uint HeadOf(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> rest = key[_prefixLength..];
        uint head = (uint)Math.Min(rest.Length, HeadBytes + 1);
        if (rest.Length > 0) head |= (uint)rest[0] << 24;
        if (rest.Length > 1) head |= (uint)rest[1] << 16;
        if (rest.Length > 2) head |= (uint)rest[2] << 8;
        return head;
    }

    [InlineArray(ShortPrefixBytes)]
    private struct ShortPrefix
    {
        private byte _first;
    }

    [InlineArray(TreeNode.Capacity)]
    private struct Heads
    {
        private uint _first;
    }
}
